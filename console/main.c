/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * holdfast-console: the web console of the cluster, on any of its nodes.  Runs as a user of its own without rights; all that it
 * knows and does goes through clusterd's socket for it.
 */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "clusterd/vms/console.h"
#include "common/cl_log.h"
#include "common/cl_version.h"
#include "console/server_lws.h"

#define PORT	     7403
#define SOCKET	     "/run/holdfast/console.sock"
#define KEYS	     "/run/holdfast-console" /* conf/console-keys fills it */
#define PAGES	     HF_DATADIR "/console"
#define NOVNC	     "/usr/share/novnc"
#define XTERM	     "/usr/share/nodejs/xterm/lib"
#define CHART	     "/usr/share/javascript/chart.js"
#define QRCODE	     "/usr/share/nodejs/qrcode-generator"
#define EXIT_CONFIG  78

static volatile int stop;

static void on_signal(int sig)
{
	stop = 1;
}

static void usage(FILE *to)
{
	fprintf(to, "usage: holdfast-console [--address A] [--port %d] [--keys DIR] [--certificate FILE --key FILE]\n"
		    "                        [--socket FILE] [--pages DIR] [--novnc DIR] [--xterm DIR]\n"
		    "                        [--chart DIR] [--qrcode DIR] [--help] [--version]\n"
		    "Runs in the foreground; see holdfast-console(8).\n", PORT);
}

/* 0, 1: done, 2: wrong. */
static int options_read(int argc, char **argv, struct con_options *o)
{
	static const struct option options[] = {
		{ "address", required_argument, NULL, 'a' }, { "port", required_argument, NULL, 'p' },
		{ "keys", required_argument, NULL, 'K' },    { "certificate", required_argument, NULL, 'c' },
		{ "key", required_argument, NULL, 'k' },     { "socket", required_argument, NULL, 's' },
		{ "pages", required_argument, NULL, 'P' },   { "novnc", required_argument, NULL, 'N' },
		{ "xterm", required_argument, NULL, 'X' },   { "chart", required_argument, NULL, 'C' },
		{ "qrcode", required_argument, NULL, 'Q' },
		{ "help", no_argument, NULL, 'h' },	     { "version", no_argument, NULL, 'V' },
		{ 0 }
	};
	char *end = "";
	int c;

	while ((c = getopt_long(argc, argv, "hV", options, NULL)) != -1) {
		switch (c) {
		case 'a': o->address = optarg; break;
		case 'p': o->port = (int)strtol(optarg, &end, 10); break;
		case 'K': o->keys = optarg; break;
		case 'c': o->certificate = optarg; break;
		case 'k': o->key = optarg; break;
		case 's': o->socket = optarg; break;
		case 'P': o->pages = optarg; break;
		case 'N': o->novnc = optarg; break;
		case 'X': o->xterm = optarg; break;
		case 'C': o->chart = optarg; break;
		case 'Q': o->qrcode = optarg; break;
		case 'h':
			usage(stdout);
			return 1;
		case 'V':
			printf("holdfast-console %s\n", cl_version);
			return 1;
		default:
			usage(stderr);
			return 2;
		}
	}
	if (optind != argc || *end || o->port < 1 || o->port > 65535 || !o->certificate != !o->key) {
		fprintf(stderr, "holdfast-console: %s\n",
			optind != argc		       ? "unexpected argument"
			: !o->certificate != !o->key ? "--certificate and --key must be given together"
						       : "--port: expected 1 to 65535");
		return 2;
	}
	return 0;
}

int main(int argc, char **argv)
{
	static char certificate[512], key[512];
	struct con_options o = { .port = PORT, .socket = SOCKET, .pages = PAGES, .novnc = NOVNC, .xterm = XTERM,
				 .chart = CHART, .qrcode = QRCODE };
	struct rlimit core = { 0, 0 };
	int rc = options_read(argc, argv, &o);

	if (rc)
		return rc == 1 ? 0 : 2;
	cl_log_init("holdfast-console", CL_LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	setrlimit(RLIMIT_CORE, &core); /* passwords and keys are in memory */
	if (!o.keys)
		o.keys = access(KEYS, X_OK) == 0 ? KEYS : getenv("CREDENTIALS_DIRECTORY");
	if (!o.keys)
		o.keys = "/var/lib/holdfast/tls";
	cd_console_keys_from(o.keys);
	o.fixed_certificate = o.certificate != NULL;
	if (!o.certificate) {
		snprintf(certificate, sizeof(certificate), "%s/console.pem", o.keys);
		snprintf(key, sizeof(key), "%s/console.key", o.keys);
		o.certificate = certificate;
		o.key = key;
	}
	return con_server_run(&o, &stop) < 0 ? EXIT_CONFIG : 0;
}
