/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Planted bugs for simulators and models. The shipped objects contain nothing of them. */
#ifndef CL_TRACK_MUTANT_H
#define CL_TRACK_MUTANT_H

#ifdef HF_MUTANTS
extern int core_mutant;
#define CL_MUTANT(n) (core_mutant == (n))
#else
#define CL_MUTANT(n) 0
#endif

#endif
