/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines this node's channels in the background. Loop thread. */
#ifndef CD_SURVEY_H
#define CD_SURVEY_H

#include "clusterd/pulse/page.h"

struct cd;

struct cd_survey {
	uint8_t facts; /* enum core_fast_fact */
	union pulse_address bmcs[CL_NODES_MAX + 1];
};

/* Call it often. The latest result, borrowed until the loop continues; NULL: none yet. */
const struct cd_survey *cd_survey_keep(struct cd *cd, const struct pulse_config *config);

#endif
