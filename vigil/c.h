/* Vigil for C, and for every language that can call C. Link libvigil-c.
 *
 *   vigil_node* node;
 *   vigil_error error;
 *   if (vigil_open("data_dir /var/lib/shop", &node, &error) != VIGIL_OK)
 *     fprintf(stderr, "%s\n", error.text);
 *
 * Get, set and delete are calls. Everything else is a Redis command, sent through the
 * socket that vigil_connect returns. docs/c-and-python.md has examples.
 *
 * Errors: a function returns VIGIL_OK or another code. It then fills in `error`, unless that
 * is NULL. A NULL in place of any other pointer is VIGIL_INVALID_ARGUMENT, except for a key or
 * a value of size 0. No C++ exception leaves the library.
 * Ownership: the library keeps no pointer that it is given.
 * Threads: any thread may call any function at any time, but not a signal handler.
 * fork(): a node belongs to the parent. In the child its functions return
 * VIGIL_FAILED_PRECONDITION, and vigil_close does nothing.
 * exit() closes the nodes that are still open.
 */
#ifndef VIGIL_C_H_
#define VIGIL_C_H_

#include <stddef.h>
#include <stdint.h>

#pragma GCC visibility push(default)
#ifdef __cplusplus
extern "C" {
#endif

/* The numbers are those of Abseil and gRPC. Their other codes occur, too. */
enum {
  VIGIL_OK = 0,
  VIGIL_CANCELLED = 1, /* the node is closed, or was closed during a write */
  VIGIL_INVALID_ARGUMENT = 3,
  VIGIL_DEADLINE_EXCEEDED = 4, /* a write may or may not take effect */
  VIGIL_NOT_FOUND = 5,
  VIGIL_RESOURCE_EXHAUSTED = 8, /* memory is full, or the disk is behind */
  VIGIL_FAILED_PRECONDITION = 9,
  VIGIL_INTERNAL = 13,    /* the disk has failed */
  VIGIL_UNAVAILABLE = 14, /* there is no master; try again */
  VIGIL_DATA_LOSS = 15
};

/* What a write waits for, for five seconds at most. docs/guarantees.md explains each. */
enum {
  VIGIL_ACK_DEFAULT = 0, /* the option default_ack */
  VIGIL_ACK_MEMORY = 1,
  VIGIL_ACK_DISK = 2,
  VIGIL_ACK_QUORUM = 3,
  VIGIL_ACK_QUORUM_DURABLE = 4
};

typedef struct vigil_error {
  int code;
  char text[508]; /* ends with a zero */
} vigil_error;

typedef struct vigil_node vigil_node;

/* Such as "0.3.0". The text is static. */
const char* vigil_version(void);

/* Loads the node's data, and joins its group. On failure `*node` is NULL.
 *
 * `options` has a line for each option: its name, a space, and its value. Lines that begin
 * with # are comments. "" is a private store in memory. The names and values are those of
 * vigil/options.h, where OptionTexts explains them. Beside those:
 *
 *   members a=10.0.0.1:7000,b=10.0.0.2:7000     join 10.0.0.1:7000,10.0.0.2:7000
 *   autopilot yes                               secret TEXT (a line for each)
 *   tls_certificate_file, tls_key_file and tls_authority_file PATH
 *   tls_optional true|false
 */
int vigil_open(const char* options, vigil_node** node, vigil_error* error);

/* Waits until the node has its group's data, and is the master or is linked to it. */
int vigil_wait_until_ready(vigil_node* node, uint32_t timeout_ms,
                           vigil_error* error);

/* A master hands its role over; then the data are synced, and the node's memory is freed.
 * Calls that wait are cancelled, and connections end. `node` itself stays valid, and takes some
 * 100 bytes for ever: later calls return VIGIL_CANCELLED, and vigil_close the same as before. */
int vigil_close(vigil_node* node, vigil_error* error);

/* Reads a string of database 0 from this process' memory; on a replica it may be stale.
 * `*value` becomes a copy, with a zero behind its `*value_size` bytes: give it to vigil_free.
 * VIGIL_NOT_FOUND: there is no such key. After any error `*value` is NULL. */
int vigil_get(vigil_node* node, const char* key, size_t key_size, char** value,
              size_t* value_size, vigil_error* error);
void vigil_free(char* value);

/* Writes on any node: a replica forwards to the master. `ttl_ms` 0: the key does not expire. */
int vigil_set(vigil_node* node, const char* key, size_t key_size,
              const char* value, size_t value_size, uint64_t ttl_ms, int ack,
              vigil_error* error);

/* VIGIL_NOT_FOUND: there was no such key. */
int vigil_delete(vigil_node* node, const char* key, size_t key_size, int ack,
                 vigil_error* error);

/* Makes `*socket` a new connection to the node that speaks Redis' protocol, for any Redis client
 * that can use a descriptor. It is one end of a socket pair, blocking and close-on-exec, and
 * has no address: no other process can connect. The caller closes it. Its writes wait for
 * default_ack, or for what CLIENT ACK says. On failure `*socket` is -1.
 * As with any socket, a write after the connection has ended raises SIGPIPE: use MSG_NOSIGNAL. */
int vigil_connect(vigil_node* node, int* socket, vigil_error* error);

#ifdef __cplusplus
}
#endif
#pragma GCC visibility pop

#endif /* VIGIL_C_H_ */
