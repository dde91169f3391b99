/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The drill's requests (docs/formats/drill.md). */
#ifndef CD_REQUEST_DRILL_H
#define CD_REQUEST_DRILL_H

#include "clusterd/requests/request.h"

/* request_drill.c: of operators */
void cd_request_drill_run(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_schedule(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_continue(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_cancel(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_show(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_report(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

/* request_drill_worker.c: of the worker and the agents */
void cd_request_drill_state(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_act(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_journal(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_check(struct cd *cd, struct cd_ipc_call *call, const json_t *request);
void cd_request_drill_power(struct cd *cd, struct cd_ipc_call *call, const json_t *request);

#endif
