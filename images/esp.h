/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the boot loader on a disk's EFI system partition.  A guest has written all of it. */
#ifndef IMAGES_ESP_H
#define IMAGES_ESP_H

#include "images/image.h"

#define IMG_ESP_BLOCK	 4096u
#define IMG_ESP_NAME_MAX 40u

struct img_esp_loader {
	bool fallback;			      /* it has \EFI\BOOT\BOOTX64.EFI */
	char vendor[IMG_ESP_NAME_MAX];	      /* "debian"; printable ASCII, as the next */
	char path[3 * IMG_ESP_NAME_MAX + 16]; /* "\EFI\debian\shimx64.efi"; "": none is known */
};

/*
 * `disk` is the disk as its guest sees it.  Only size_bytes and read() are used, for one aligned
 * block of IMG_ESP_BLOCK at a time, or the rest of the disk.  Returns 0, read()'s error, -ENOENT if
 * the disk has no EFI system partition, or -EILSEQ if that has no valid FAT file system.
 */
int img_esp_search(struct img_file *disk, struct img_esp_loader *ret_loader);

#endif
