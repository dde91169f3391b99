/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between the files of the world; nobody else includes it. */
#ifndef TESTS_SIM_CSV_WORLD_H
#define TESTS_SIM_CSV_WORLD_H

#include "tests/sim/csv/sim.h"

#include "csv/owner/layout.h"
#include "csv/owner/mutant.h"

#define NODES	 4
#define FILES	 3
#define PARTS	 4 /* blocks of a file, when it has grown */
#define SHORT	 3 /* ... and before */
#define BLOCKS	 (FILES * PARTS + 1)
#define OPS	 12
#define COMMANDS 24
#define MESSAGES 64
#define WRITES	 4096
#define STEPS	 700
#define NONE	 (-1)

struct file {
	struct csv_fh fh;
	int parts;	/* its size */
	int map[PARTS]; /* block or NONE */
	uint64_t asked; /* the highest generation for which a VM's layout was recalled */
	bool nameless;
	bool unsynced; /* its growth is not in the journal */
	struct csv_xrecord record;
	int vm;		 /* whose disk it is in truth */
	uint64_t active; /* the highest generation that a client was told it has */
	unsigned busy;	 /* operations that change size or map now: the io lock, for writing */
};

struct client_file {
	bool open;
	bool direct; /* holds a layout and may use it */
	bool rw;
	uint64_t seq, recall_seq;
	int map[PARTS];
	bool x;	     /* a VM runs on it here */
	bool shares; /* a VM reads it as a shared disk */
	bool pinned, reads_ahead; /* the owner has a pin; the device has pinned_map */
	int pinned_map[PARTS];
	bool asking; /* an exclusive open is on its way */
	int vm;
	uint64_t generation, version;
	int prepared[PARTS];
	bool owes; /* a return, when its commands have ended */
	uint64_t owes_seq;
};

struct client {
	bool fenced, told; /* told: the owner knows */
	bool up;	   /* has a session; false: reclaims, or has just come */
	bool begun;	   /* ... and has begun to reclaim */
	struct client_file f[FILES];
};

/* On its way to the LUN.  node 0: the owner's own. */
struct command {
	bool used, write;
	int node, op, file, part, block, asker; /* asker: for whom the owner does it */
	unsigned id, due;
	uint64_t generation;
	unsigned start;
};

enum op_kind { OP_PUNCH, OP_FILL, OP_GROW, OP_SHRINK, OP_WRITE, OP_GET, OP_XOPEN };
enum op_state { ST_BEGIN, ST_RECALL, ST_RUN, ST_ADMIT, ST_XRECALL, ST_RECORD };

struct op {
	bool used;
	enum op_kind kind;
	enum op_state state;
	int node, file, part, vm;
	bool rw;
	uint64_t generation, version, seq;
	struct csv_fh fh;
	unsigned due;
	int prepared[PARTS]; /* the map of that version */
	uint32_t except;
	struct csv_xrecord record;
};

enum message_kind { MSG_RECALL, MSG_RETURN, MSG_GRANT, MSG_XREPLY, MSG_GROWN };

struct message {
	bool used;
	enum message_kind kind;
	int node, file;
	unsigned due;
	uint64_t seq, generation, version;
	struct csv_fh fh;
	bool same, whole, rw, ok;
	bool lost; /* the connection was gone when it was sent */
	int vm, map[PARTS];
};

struct world {
	uint64_t rng;
	unsigned now;
	struct file files[FILES];
	int owner_of[BLOCKS]; /* file or NONE */
	unsigned value[BLOCKS];
	unsigned free_at; /* the block that was freed last is taken first */
	struct client clients[NODES + 1];
	struct op ops[OPS];
	struct command commands[COMMANDS];
	struct message messages[MESSAGES];
	unsigned started[WRITES], acked[WRITES], writes;
	unsigned acked_last[FILES][PARTS];
	uint64_t generation[FILES]; /* VM i has disk i */
	struct csv_layouts layouts;
	struct csv_lfile entries[FILES + 2];
	bool grace;
	bool trace;
	char why[160];
	unsigned done[CSV_SIM_KINDS];
};

extern struct world w; /* the one there is: csv_sim_run() begins it anew */

/* world.c: blocks, files, messages and commands; what is right */
unsigned rnd(unsigned n);
void note(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void wrong(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
const char *vm_name(int vm);
int block_take(int file);
void block_free(int b);
/* The file's contents or map change. */
void sharers_look(int f);
void file_delete(int f);
int file_of(struct csv_fh fh);
void on_orphan(void *arg, struct csv_fh fh);
struct message *message_new(enum message_kind kind, int node, int file);
void recall_send(uint32_t tell, int file, uint64_t seq);
struct command *command_new(int node, int op, int file, int part, int block, bool write,
			    uint64_t generation);
unsigned commands_of(int node, int file);

/* owner.c: the owner's operations, step by step */
struct op *op_new(enum op_kind kind, int node, int file);
void disk_stop(struct client_file *cf);
void ops_run(void);

/* clients.c: what nodes do, and what befalls them */
void messages_run(void);
void orphans_look(void);
void act(void);

#endif
