/* A private store in a C program: a write and a read as calls, and a Redis command.
 *
 *   cc hello.c $(pkg-config --cflags --libs vigil-c)
 */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vigil/c.h>

static int fail(vigil_error* error) {
  fprintf(stderr, "%s\n", vigil_error_message(error));
  vigil_error_destroy(error);
  return 1;
}

int main(void) {
  vigil_node* node;
  vigil_error* error = NULL;
  if (vigil_open("max_memory 64mb", &node, &error)) return fail(error);

  vigil_options* for_a_day = vigil_options_create();
  if (vigil_options_set(for_a_day, "ttl", "24h", &error) ||
      vigil_set(node, for_a_day, "greeting", 8, "hello", 5, NULL, &error))
    return fail(error);
  vigil_options_destroy(for_a_day);

  /* A real program hands the socket to a Redis client, as with hiredis' redisConnectFd. */
  int redis;
  if (vigil_connect(node, &redis, &error)) return fail(error);
  const char* command = "APPEND greeting \", world\"\r\n";
  char reply[64];
  if (send(redis, command, strlen(command), MSG_NOSIGNAL) < 0 ||
      read(redis, reply, sizeof reply) <= 0)
    return 1;
  close(redis);

  char* value;
  size_t size;
  if (vigil_get(node, NULL, "greeting", 8, &value, &size, &error)) return fail(error);
  puts(value);
  vigil_free(value);
  return vigil_close(node, &error) ? fail(error) : 0;
}
