/* Vigil for C, and for every language that can call C. Link libvigil-c.
 *
 *   vigil_node* node;
 *   vigil_error* error = NULL;
 *   if (vigil_open("data_dir /var/lib/shop", &node, &error) != VIGIL_OK)
 *     fprintf(stderr, "%s\n", vigil_error_message(error));
 *
 * Get, set and delete are calls. Everything else is a Redis command, sent through the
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
 * Threads: any thread may call any function at any time, but not a signal handler.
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
  VIGIL_INVALID_ARGUMENT = 3,
  VIGIL_DEADLINE_EXCEEDED = 4, /* a write may or may not take effect */
  VIGIL_NOT_FOUND = 5,
  VIGIL_PERMISSION_DENIED = 7,
  VIGIL_RESOURCE_EXHAUSTED = 8, /* memory is full, or the disk is behind */
  VIGIL_FAILED_PRECONDITION = 9,
  VIGIL_ABORTED = 10,     /* the write of a receipt was lost; or a lock is taken */
  VIGIL_INTERNAL = 13,    /* the disk has failed */
  VIGIL_UNAVAILABLE = 14, /* there is no master, or no host; try again */
  VIGIL_DATA_LOSS = 15
};

typedef struct vigil_node vigil_node;
typedef struct vigil_options vigil_options;
typedef struct vigil_error vigil_error;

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
 * Use the CACHE commands through vigil_connect; vigil_get, vigil_set and vigil_delete are refused. Such
 * a node takes the options of CacheNodeOptions, and so neither data_dir nor members. Like the CACHE
 * commands, these options are a preview (docs/compatibility.md).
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

/* Stores in `*socket` a new connection to the node that speaks Redis' protocol, for any Redis
 * client that can use a descriptor. The socket is blocking and close-on-exec, and the caller must
 * close it. The connection ends when the node or its host ends. Its writes wait for default_ack, or
 * for what CLIENT ACK says. The call waits five seconds for a host. On failure `*socket` is -1. As
 * with any socket, a write after the connection has ended raises SIGPIPE: use MSG_NOSIGNAL. */
int vigil_connect(vigil_node* node, int* socket, vigil_error** error);
/* Like vigil_connect, but waits up to `timeout_ms` for a host. */
int vigil_connect_within(vigil_node* node, uint32_t timeout_ms, int* socket, vigil_error** error);

/* --- The host. Like shared nodes, these functions are a preview (docs/compatibility.md). */

/* Closes the host of a data_dir or socket_dir, if there is one, and waits until its data are
 * synced. A process that is still attached will start a new host. */
int vigil_stop_host(const char* directory, vigil_error** error);

/* The Python package calls these two functions for the file in which it keeps failed writes of
 * caches while the host is away. The first makes sure that `cache` is cleared if a reboot loses the
 * file. The second cancels that for all caches. Applications do not call them. */
int vigil_journal_add_fallback(const char* file, const char* cache, vigil_error** error);
int vigil_journal_remove_fallback(const char* file, vigil_error** error);

/* The main() of the program vigil-host, which must be in the folder of this library. It takes
 * control of the whole process, so applications do not call it. */
int vigil_host_main(int count, char** arguments);

#ifdef __cplusplus
}
#endif
#pragma GCC visibility pop

#endif /* VIGIL_C_H_ */
