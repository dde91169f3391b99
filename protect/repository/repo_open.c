/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The life of a struct pr_repo. */
#include "protect/repository/internal.h"

#define ENCODERS_MAX 8u /* the node's CPUs belong to its VMs */

static struct pr_repo *repo_new(const struct pr_repo_config *config)
{
	struct pr_repo *repo = pr_alloc(sizeof(*repo));
	const unsigned cpus = pr_cpu_count();

	repo->backend = config->backend;
	repo->cache_fd = -1;
	if (!config->synchronous) {
		repo->encoders.limit = MIN(cpus, ENCODERS_MAX);
		repo->fetchers.limit =
			MIN(MAX(repo->encoders.limit, repo->backend->parallel), PR_THREADS_MAX);
	}
	repo->index = pr_index_new();
	repo->packer = pr_packer_new(repo, config);
	return repo;
}

int pr_repo_create(const struct pr_repo_config *config)
{
	struct pr_repo *repo = repo_new(config);
	const int rc = config->password[0] ? pr_repo_keys_create(repo, config)
					   : pr_fail(-EINVAL, "the repository's key is empty");

	pr_repo_close(repo);
	return rc;
}

int pr_repo_open(const struct pr_repo_config *config, struct pr_repo **ret_repo)
{
	struct pr_repo *repo = repo_new(config);
	const int rc = pr_repo_keys_open(repo, config->password);
	struct pr_id secret;

	if (rc < 0) {
		pr_repo_close(repo);
		return rc;
	}
	pr_seal_key_derive(&repo->key, "holdfast cache 1", &secret);
	memcpy(&repo->seed, &secret, sizeof(repo->seed));
	if (config->cache)
		pr_cache_open(repo, config->cache);
	*ret_repo = repo;
	return 0;
}

void pr_repo_close(struct pr_repo *repo)
{
	if (!repo)
		return;
	pr_pool_stop(&repo->encoders);
	pr_pool_stop(&repo->fetchers);
	pr_packer_free(repo->packer);
	pr_index_free(repo->index);
	pr_spares_free(&repo->spares);
	pr_buffer_free(&repo->config);
	cl_cleanup_close_fd(&repo->cache_fd);
	explicit_bzero(&repo->key, sizeof(repo->key));
	free(repo);
}

const char *pr_repo_id(const struct pr_repo *repo)
{
	return repo->id;
}

struct pr_backend *pr_repo_backend(const struct pr_repo *repo)
{
	return repo->backend;
}

const struct pr_repo_counters *pr_repo_counters(const struct pr_repo *repo)
{
	return &repo->counters;
}
