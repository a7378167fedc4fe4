/* Vigil for C, and for every language that can call C. Link libvigil-c.
 *
 *   vigil_node* node;
 *   vigil_error* error = NULL;
 *   if (vigil_open("data_dir /var/lib/shop", &node, &error) != VIGIL_OK)
 *     fprintf(stderr, "%s\n", vigil_error_message(error));
 *
 * Get, set, delete and the caches have calls. Everything else is a Redis command, sent through the
 * socket that vigil_connect returns. docs/c.md has examples.
 *
 * Processes: by default the node runs in this process, and no other process can open its data_dir.
 * With the option `shared yes` it runs in a *host* process, to which every opener attaches through
 * the Unix socket `redis.sock` in that directory. Each call then costs a round trip. The first
 * opener starts the host, and any opener starts another if it dies; calls wait for that. A forked
 * child can use its parent's vigil_node only if the node is shared, and gets
 * VIGIL_FAILED_PRECONDITION otherwise.
 *
 * Errors: a function returns VIGIL_OK or another code. A NULL pointer is VIGIL_INVALID_ARGUMENT,
 * except for `options`, `receipt`, `error`, and a key or a value of size 0. No C++ exception leaves
 * the library.
 * Ownership: the library keeps no pointer that it is given.
 * Threads: any thread may call any function at any time, but not a signal handler. A vigil_load or
 * a vigil_guard takes one call at a time, and no object may be destroyed during one of its calls.
 * Exit: call vigil_close. C's exit() does so, but **a Go program never calls exit()**, and neither
 * does _exit() or a fatal signal. Then the last writes with the Ack "memory" are lost.
 * A shared node does not end with this process, and so loses nothing.
 */
#ifndef VIGIL_C_H_
#define VIGIL_C_H_

#include <stddef.h>
#include <stdint.h>

#pragma GCC visibility push(default)
#ifdef __cplusplus
extern "C" {
#endif

/* Result codes. The numbers match the status codes of Abseil and gRPC. Status codes that are not
 * listed here can also occur. */
enum {
  VIGIL_OK = 0,
  VIGIL_CANCELLED = 1, /* the node is closed, or was closed during a write */
  VIGIL_UNKNOWN = 2,   /* the loader of a cache has failed */
  VIGIL_INVALID_ARGUMENT = 3,
  VIGIL_DEADLINE_EXCEEDED = 4, /* a write may or may not take effect */
  VIGIL_NOT_FOUND = 5,
  VIGIL_PERMISSION_DENIED = 7,
  VIGIL_RESOURCE_EXHAUSTED = 8, /* memory is full, or the disk is behind */
  VIGIL_FAILED_PRECONDITION = 9,
  VIGIL_ABORTED = 10,      /* the write of a receipt was lost; or a lock is taken */
  VIGIL_OUT_OF_RANGE = 11, /* the limit of a guard had passed */
  VIGIL_INTERNAL = 13,     /* the disk has failed */
  VIGIL_UNAVAILABLE = 14,  /* there is no master, or no host; try again */
  VIGIL_DATA_LOSS = 15
};

typedef struct vigil_node vigil_node;
typedef struct vigil_options vigil_options;
typedef struct vigil_error vigil_error;
typedef struct vigil_cache vigil_cache;
typedef struct vigil_load vigil_load;
typedef struct vigil_guard vigil_guard;

/* Returns the library's version, such as "0.9.0". The string is static. */
const char* vigil_version(void);

/* Frees a value, a receipt or a text that the library has returned. NULL is allowed. */
void vigil_free(char* bytes);

/* --- Errors. `*error` must be NULL, or an earlier error. A function that fails destroys the
 * earlier error and stores a new error. VIGIL_OK and VIGIL_NOT_FOUND are not failures, and leave
 * `*error` unchanged. */

int vigil_error_code(const vigil_error* error);
/* Returns a message that says what to do. The string is valid until the error is destroyed. */
const char* vigil_error_message(const vigil_error* error);
/* For the error of a set or a delete, returns 1 if the write may have been applied despite the
 * error. Returns 0 if the write was not applied, and is safe to repeat. */
int vigil_error_may_have_been_applied(const vigil_error* error);
void vigil_error_destroy(vigil_error* error);

/* --- The options of a get, set or delete; NULL stands for the defaults. Many threads may use one
 * object, while nobody changes it. A call refuses an option that does not apply to it.
 *
 *   database   the number of the database; 0 by default
 *   timeout    0s to 1m; 5s by default
 *   ack        for writes: memory, disk, quorum, quorum-durable, in-sync, in-sync-durable, or a
 *              number of replicas (docs/guarantees.md); by default the node's default_ack
 *   ttl        for vigil_set: the time to live, such as 90s; by default there is no expiry
 *   freshness  for gets: local (data of any age), linearizable, a maximum age such as 500ms, or the
 *              receipt of a write that the get must see; by default the node's max_staleness
 *
 * An entry of a cache takes only these options:
 *
 *   ttl        replaces the cache's ttl or not_found_ttl; with 0s the entry is not cached
 *   tag        a tag for vigil_cache_invalidate_tag; each vigil_options_set adds one, up to 64
 */

/* Returns a new options object, or NULL if the process is out of memory. */
vigil_options* vigil_options_create(void);
int vigil_options_set(vigil_options* options, const char* name, const char* value,
                      vigil_error** error);
void vigil_options_destroy(vigil_options* options);

/* --- The node. */

/* Loads the node's data and joins its group, or attaches to the host. On failure `*node` is NULL.
 *
 * `lines` has a line for each option: its name, a space, and its value. Lines that begin
 * with # are comments. "" is a private store in memory. The names and values are those of
 * vigil/options.h, where OptionTexts explains them. There is no default_timeout. If no line names a
 * failover_mode, takeover_after selects the available mode. In addition:
 *
 *   members a=10.0.0.1:7000,b=10.0.0.2:7000     join 10.0.0.1:7000,10.0.0.2:7000
 *   autopilot yes                               secret TEXT (a line for each)
 *   tls_certificate_file, tls_key_file and tls_ca_file PATH
 *   tls_optional yes                            protected_mode no
 *   tls_check_host no
 *   read_only_secret, read_write_secret and admin_secret TEXT: for clients (a line for each)
 *   log_descriptor 5    gets the node's log, in lines that begin with "debug ", "notice " or
 *                       "warning ". Keep it open until vigil_close has returned. Without it,
 *                       warnings go to standard error.
 *
 * The option `registry` or `peers` selects a CacheNode (vigil/cache_node.h), which holds no plain keys.
 * Use vigil_cache_open; vigil_get, vigil_set and vigil_delete are refused. Such a node takes the
 * options of CacheNodeOptions, and so neither data_dir nor members. Like the calls of a cache, these
 * options are a preview (docs/compatibility.md).
 *
 *   registry postgresql://shop@db/shop    a connection string (vigil/postgres_registry.h)
 *   registry_lease 20s
 *   peers shop-headless:7001    with commas between addresses. Without a value and without a registry,
 *                               the cache is private, and `group` and `secret` are refused
 *
 * The following options say where the node runs. The last two apply only to a shared node, which
 * logs to the file `host-log.txt` in its directory.
 *
 *   shared yes
 *   socket_dir PATH     the directory for the socket of a node without a data_dir
 *   idle_timeout 30s    a host that this process starts closes when nobody has been attached for
 *                       this long
 *   open_timeout 5m     if the host has not answered by then, the call returns VIGIL_OK, and later
 *                       calls report any failure of its start
 *
 * An opener with other options or another version than the host attaches, and warns. The host's
 * options apply until the host is replaced, a few seconds after its own last opener has left
 * (docs/python.md). An opener of another group or node gets VIGIL_UNAVAILABLE until then.
 * VIGIL_PERMISSION_DENIED means that the directory belongs to another user, or that everybody may write it. Root may attach
 * to a running host. */
int vigil_open(const char* lines, vigil_node** node, vigil_error** error);

/* Waits until the node has its group's data, and is the master or is linked to it. */
int vigil_wait_ready(vigil_node* node, uint32_t timeout_ms, vigil_error** error);

/* Closes the node. For a shared node, this only detaches the process. Otherwise a master hands its
 * role over, the data are synced, and the node's memory is freed. Waiting calls of this process are
 * cancelled. The pointer `node` stays valid, and its few KiB are never freed. Later calls return
 * VIGIL_CANCELLED, and a repeated vigil_close returns the same result as the first. */
int vigil_close(vigil_node* node, vigil_error** error);

/* Reads a string; on a replica it may be stale, unless the option `freshness` is set.
 * Stores a copy of the value in `*value`, followed by a zero byte that `*value_size` does not
 * count. Free the copy with vigil_free. Returns VIGIL_NOT_FOUND if there is no such key. Unless the
 * result is VIGIL_OK, `*value` is NULL. */
int vigil_get(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
              char** value, size_t* value_size, vigil_error** error);

/* Sets a key. May be called on any node, because a replica forwards the write to the master. If the
 * host exits before answering, the result is VIGIL_DEADLINE_EXCEEDED, and the write is not sent
 * again. `*receipt` receives a short string that can be used as the option `freshness` on any node.
 * Free the string with vigil_free. `*receipt` is NULL after a failure. */
int vigil_set(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
              const char* value, size_t value_size, char** receipt, vigil_error** error);

/* Deletes a key, with the same guarantees as vigil_set. Returns VIGIL_NOT_FOUND if there was no
 * such key, and still stores a receipt in that case. */
int vigil_delete(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
                 char** receipt, vigil_error** error);

/* Stores the node's metrics in `*text`, in Prometheus' format. Free the text with vigil_free. */
int vigil_metrics(vigil_node* node, char** text, vigil_error** error);

/* Copies the node's persisted data to the new directory `directory`, while reads and writes go on.
 * VIGIL_OK means that the backup is complete and synced. The call gives up after an hour, or when
 * the node closes. VIGIL_FAILED_PRECONDITION means that the node has no data_dir, or that the
 * directory is not empty or has no parent. Admin::Backup (vigil/admin.h) lists the other errors. */
int vigil_backup(vigil_node* node, const char* directory, vigil_error** error);
/* Restores a backup to the data_dir that `lines` names, which must be missing or empty. `lines` has
 * the options with which the node will be opened, without those that say where it runs.
 * RestoreBackup (vigil/backup.h) has the details and the errors. */
int vigil_restore(const char* backup, const char* lines, vigil_error** error);

/* Stores in `*socket` a new connection to the node that speaks Redis' protocol, for any Redis
 * client that can use a descriptor. The socket is blocking and close-on-exec, and the caller must
 * close it. The connection ends when the node or its host ends. Its writes wait for default_ack, or
 * for what CLIENT ACK says. The call waits five seconds for a host. On failure `*socket` is -1. As
 * with any socket, a write after the connection has ended raises SIGPIPE: use MSG_NOSIGNAL. */
int vigil_connect(vigil_node* node, int* socket, vigil_error** error);
/* Like vigil_connect, but waits up to `timeout_ms` for a host. */
int vigil_connect_within(vigil_node* node, uint32_t timeout_ms, int* socket, vigil_error** error);

/* --- Caches. They keep the promises of vigil/cache.h, and are a preview (docs/compatibility.md).
 * A cache, a load and a guard may be destroyed in any order, also after vigil_close. Each function
 * that destroys accepts NULL. */

/* Opens the cache `name`, whose entries all nodes of the group share, in any language. On failure
 * `*cache` is NULL. A shared node is refused with VIGIL_FAILED_PRECONDITION.
 *
 * `lines` has the format of vigil_open. The options are those of vigil/cache_options.h, except for
 * `version`: ttl, jitter, stale_while_revalidate, stale_if_error, not_found_ttl, timeout (at most
 * 1m), abandon_load_after, once_per_group, ack, max_staleness and source_lag. */
int vigil_cache_open(vigil_node* node, const char* name, const char* lines, vigil_cache** cache,
                     vigil_error** error);
void vigil_cache_destroy(vigil_cache* cache);

/* Reads an entry. After a miss, one caller on this node gets a *load*, and the others wait for it.
 *
 *   VIGIL_OK                      `*value` is a copy of the value, as for vigil_get
 *   VIGIL_NOT_FOUND, and a load   ask your source, end `*load` with its answer, and destroy it
 *   VIGIL_NOT_FOUND, and no load  a loader has said that the source has no such key
 *   VIGIL_UNKNOWN                 the load that this call has waited for has failed
 *   VIGIL_DEADLINE_EXCEEDED       that load has not ended within the cache's timeout
 *
 * Otherwise `*value` and `*load` are NULL. A load, and a call that waits, each use two descriptors.
 * A loader must not read its own key, because it would wait for itself until the timeout. */
int vigil_cache_get(vigil_cache* cache, const char* key, size_t key_size, char** value,
                    size_t* value_size, vigil_load** load, vigil_error** error);
/* Reads a value that is not stale, or returns VIGIL_NOT_FOUND. It neither loads nor waits for a load. */
int vigil_cache_get_if_present(vigil_cache* cache, const char* key, size_t key_size, char** value,
                               size_t* value_size, vigil_error** error);

/* The next three functions end a load, on any thread. A further one is VIGIL_FAILED_PRECONDITION.
 *
 * Gives the loaded value to the callers that wait. It is cached unless the key, one of its tags or the
 * cache has been invalidated since the load began. An error does not make the caller's value wrong. */
int vigil_load_finish(vigil_load* load, const vigil_options* options, const char* value,
                      size_t value_size, vigil_error** error);
/* Says that the source has no such key. That answer is cached for not_found_ttl. */
int vigil_load_not_found(vigil_load* load, const vigil_options* options, vigil_error** error);
/* Says that the source has failed. Returns what the callers that wait get: VIGIL_OK with a stale
 * value if the cache's options allow one, and otherwise VIGIL_UNKNOWN with `message`. */
int vigil_load_fail(vigil_load* load, const char* message, char** value, size_t* value_size,
                    vigil_error** error);
/* Frees a load. If the load has not ended, a caller that waits takes it over at once. So call this
 * where a panic or an exception cannot skip it, as with Go's defer. A load that is neither ended nor
 * destroyed holds its key until abandon_load_after. */
void vigil_load_destroy(vigil_load* load);

/* Each of the four writes discards the matching entries, and their loads that have begun on any node.
 * After VIGIL_OK no node that is in sync serves the old value. If the group does not confirm a write,
 * the call fails, but this node no longer serves the old value, and delivers an invalidation later. */
int vigil_cache_set(vigil_cache* cache, const vigil_options* options, const char* key,
                    size_t key_size, const char* value, size_t value_size, vigil_error** error);
int vigil_cache_invalidate(vigil_cache* cache, const char* key, size_t key_size,
                           vigil_error** error);
int vigil_cache_invalidate_tag(vigil_cache* cache, const char* tag, vigil_error** error);
int vigil_cache_clear(vigil_cache* cache, vigil_error** error);

/* --- A guard keeps caches right even if this process dies between a change of the source and its
 * invalidation (vigil/change_guard.h). Add what the change outdates, open the guard, change the source,
 * and finish the guard. All caches of a guard must belong to one node. */

/* Returns an empty guard, or NULL if the process is out of memory. */
vigil_guard* vigil_guard_create(void);
int vigil_guard_add_key(vigil_guard* guard, vigil_cache* cache, const char* key, size_t key_size,
                        vigil_error** error);
int vigil_guard_add_tag(vigil_guard* guard, vigil_cache* cache, const char* tag,
                        vigil_error** error);
int vigil_guard_add_cache(vigil_guard* guard, vigil_cache* cache, vigil_error** error);
/* After VIGIL_OK the group invalidates within two seconds after a change that comes within
 * `limit_ms`. After an error, do not change the source. The timeout and ack are the first cache's. */
int vigil_guard_open(vigil_guard* guard, uint32_t limit_ms, vigil_error** error);
/* Invalidates, and closes the guard. Call it once the change has been committed or rolled back.
 * VIGIL_OUT_OF_RANGE means that it has invalidated, but after the limit. If the group does not
 * confirm the call, the group invalidates by itself. */
int vigil_guard_finish(vigil_guard* guard, vigil_error** error);
/* Frees a guard. An open guard that is not finished invalidates without waiting, and stays in force
 * until its limit, because a commit that has failed may still take effect. */
void vigil_guard_destroy(vigil_guard* guard);

/* --- The host. Like shared nodes, this function is a preview (docs/compatibility.md). */

/* Closes the host of a data_dir or socket_dir, if there is one, and waits until its data are
 * synced. A process that is still attached will start a new host. */
int vigil_stop_host(const char* directory, vigil_error** error);

#ifdef __cplusplus
}
#endif
#pragma GCC visibility pop

#endif /* VIGIL_C_H_ */
