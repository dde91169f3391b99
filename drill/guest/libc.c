/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of the C library that the stamper's shared sources call.  A file is the first disk. */
#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/types.h>

#include "drill/guest/tiny.h"

/* NOLINTBEGIN: these are the library's names, without its headers. */
void *stderr;

int *__errno_location(void)
{
	static int number;

	return &number;
}

void *memmove(void *to, const void *from, size_t len)
{
	void *result = to;

	if (to > from && (const char *)from + len > (char *)to)
		while (len--)
			((volatile char *)to)[len] = ((const char *)from)[len];
	else
		__asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(len) : : "memory");
	return result;
}

void *memcpy(void *to, const void *from, size_t len)
{
	return memmove(to, from, len);
}

void *memset(void *to, int value, size_t len)
{
	void *result = to;

	__asm__ volatile("rep stosb" : "+D"(to), "+c"(len) : "a"(value) : "memory");
	return result;
}

int memcmp(const void *a, const void *b, size_t len)
{
	for (const uint8_t *x = a, *y = b; len--; x++, y++)
		if (*x != *y)
			return *x - *y;
	return 0;
}

void *memchr(const void *data, int value, size_t len)
{
	for (const uint8_t *at = data; len--; at++)
		if (*at == value)
			return (void *)at;
	return NULL;
}

size_t strlen(const char *text)
{
	return (size_t)((char *)memchr(text, 0, SIZE_MAX) - text);
}

char *strerror(int number)
{
	return "I/O error";
}

static char *number_put(char *out, uint64_t value, unsigned base, unsigned digits)
{
	if (value >= base || digits > 1)
		out = number_put(out, value / base, base, digits ? digits - 1 : 0);
	*out = "0123456789abcdef"[value % base];
	return out + 1;
}

static void format_into(char *out, const char *format, va_list arguments)
{
	for (; *format; format++) {
		if (*format != '%') {
			*out++ = *format;
		} else if (*++format == 's') {
			for (const char *text = va_arg(arguments, const char *); *text; text++)
				*out++ = *text;
		} else if (*format == 'u') {
			out = number_put(out, va_arg(arguments, unsigned), 10, 0);
		} else if (*format == 'l') {
			out = number_put(out, va_arg(arguments, uint64_t), 10, 0);
			format += 2;
		} else {
			out = number_put(out, va_arg(arguments, uint64_t), 16, 16);
			format += 5;
		}
	}
	*out = 0;
}

int sprintf(char *out, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	format_into(out, format, arguments);
	va_end(arguments);
	return 0;
}

static void serial_print(const char *format, va_list arguments)
{
	char line[LINE_BYTES];

	format_into(line, format, arguments);
	for (const char *at = line; *at; at++)
		out8(COM1, (uint8_t)*at);
}

void say(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	serial_print(format, arguments);
	va_end(arguments);
}

int fprintf(void *stream, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	serial_print(format, arguments);
	va_end(arguments);
	return 0;
}

/* ring_open() asks once, for two blocks. */
void *aligned_alloc(size_t alignment, size_t size)
{
	static _Alignas(4096) uint8_t blocks[8192];

	return size <= sizeof(blocks) ? blocks : NULL;
}

void free(void *data)
{
}

int usleep(unsigned microseconds)
{
	timer_set(microseconds * 1000);
	while (!timer_expired())
		interrupt_wait();
	return 0;
}

int open(const char *path, int flags, ...)
{
	errno = ENOENT;
	return n_disks ? 0 : -1;
}

int close(int fd)
{
	return 0;
}

int ioctl(int fd, unsigned long request, ...)
{
	return -1;
}

/* Only to the end. */
off_t lseek(int fd, off_t offset, int whence)
{
	return (off_t)MMIO(32, disks[0].bar + DEVICE_CONFIG) * 512;
}

ssize_t pread(int fd, void *data, size_t len, off_t offset)
{
	errno = EIO;
	return disk_request(disks, BLK_READ, offset / 512, (uintptr_t)data, len) ? -1
										 : (ssize_t)len;
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t offset)
{
	errno = EIO;
	if (disk_request(disks, BLK_WRITE, offset / 512, (uintptr_t)data, len) ||
	    disk_request(disks, BLK_FLUSH, 0, 0, 0))
		return -1;
	return (ssize_t)len;
}
/* NOLINTEND */
