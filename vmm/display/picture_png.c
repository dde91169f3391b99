/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One picture of the display, as a PNG or as the text that is on it. */
#include <errno.h>
#include <png.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cl_tcp.h"
#include "vmm/display/screen.h"
#include "vmm/display/viewer.h"

/* A line of up to cap_bytes with its end; false if there is none. */
static bool line_read(int fd, char *out, size_t cap_bytes)
{
	for (size_t n = 0; n < cap_bytes; n++) {
		if (read(fd, out + n, 1) != 1)
			return false;
		if (out[n] == '\n') {
			out[n] = '\0';
			return true;
		}
	}
	return false;
}

static void png_send(int fd, const uint8_t *file, const struct vmm_screen_view *view)
{
	png_image image = { .version = PNG_IMAGE_VERSION, .width = view->width, .height = view->height, .format = PNG_FORMAT_BGRA };
	size_t n = (size_t)view->width * view->height;
	uint32_t *pixels = calloc(n, sizeof(*pixels));
	png_alloc_size_t bytes = PNG_IMAGE_PNG_SIZE_MAX(image);
	void *png = NULL;

	if (pixels)
		vmm_screen_draw(file, view, 0, view->height, pixels);
	for (size_t i = 0; pixels && i < n; i++)
		pixels[i] |= 0xff000000u;
	if (pixels)
		png = malloc(bytes);
	if (png && png_image_write_to_memory(&image, png, &bytes, 0, pixels, 0, NULL))
		(void)cl_socket_send(fd, png, bytes);
	free(png);
	free(pixels);
}

void vmm_picture_serve(int fd, const uint8_t *file)
{
	static char text[VMM_SCREEN_TEXT_MAX];
	struct vmm_screen_view view;
	char what[8];

	if (!line_read(fd, what, sizeof(what)))
		return;
	file = vmm_screen_shown(file);
	vmm_screen_look(file, &view);
	if (strcmp(what, "png") == 0)
		png_send(fd, file, &view);
	else if (strcmp(what, "text") == 0)
		(void)cl_socket_send(fd, text, vmm_screen_text(file, &view, text));
}
