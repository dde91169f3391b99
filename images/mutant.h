/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Planted bugs, for tests/sim/images. In the shipped objects IMG_MUTANT() is the constant false. */
#ifndef IMAGES_MUTANT_H
#define IMAGES_MUTANT_H

#ifdef HF_MUTANTS
extern int img_mutant;
#define IMG_MUTANT(n) (img_mutant == (n))
#else
#define IMG_MUTANT(n) 0
#endif

#endif
