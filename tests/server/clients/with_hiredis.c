// with_hiredis PASSWORD SENTINEL-PORT...; see real_clients_test.py.
// hiredis knows no sentinels, so this follows Redis' guidelines for their clients.
#include <assert.h>
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char* password;

// Null if nobody listens. Contexts and replies last until the program ends.
static redisContext* Connect(const char* host, const char* port) {
  redisContext* context = redisConnect(host, atoi(port));
  if (context->err) return NULL;
  redisReply* reply = redisCommand(context, "AUTH %s", password);
  assert(reply && reply->type == REDIS_REPLY_STATUS);
  return context;
}

static redisContext* FindMaster(char** ports) {
  for (;; usleep(50000)) {
    for (char** port = ports; *port; ++port) {
      redisContext* sentinel = Connect("127.0.0.1", *port);
      if (!sentinel) continue;
      redisReply* address = redisCommand(sentinel, "SENTINEL get-master-addr-by-name s6l");
      redisFree(sentinel);
      assert(address->type == REDIS_REPLY_ARRAY);
      redisContext* master = Connect(address->element[0]->str, address->element[1]->str);
      if (!master) continue;
      redisReply* role = redisCommand(master, "ROLE");
      if (strcmp(role->element[0]->str, "master") == 0) return master;
      redisFree(master);
    }
  }
}

static redisReply* Next(redisContext* context, int type) {
  redisReply* reply = NULL;
  redisGetReply(context, (void**)&reply);
  assert(reply && reply->type == type);
  return reply;
}

static void Round(redisContext* master, int number) {
  static const char bytes[] = "\0\xff\r\n";
  redisAppendCommand(master, "INCR rounds");
  redisAppendCommand(master, "SET bytes %b", bytes, sizeof bytes);
  redisAppendCommand(master, "GET bytes");
  redisAppendCommand(master, "GET none");
  redisAppendCommand(master, "INCR bytes");
  redisAppendCommand(master, "WAIT %d 0", 3 - number);
  assert(Next(master, REDIS_REPLY_INTEGER)->integer == number);
  Next(master, REDIS_REPLY_STATUS);
  redisReply* value = Next(master, REDIS_REPLY_STRING);
  assert(value->len == sizeof bytes && memcmp(value->str, bytes, sizeof bytes) == 0);
  Next(master, REDIS_REPLY_NIL);
  Next(master, REDIS_REPLY_ERROR);
  assert(Next(master, REDIS_REPLY_INTEGER)->integer == 3 - number);
}

int main(int argc, char** argv) {
  assert(argc > 2);
  password = argv[1];
  redisContext* first = FindMaster(argv + 2);
  Round(first, 1);
  puts("ready");
  fflush(stdout);
  getchar();
  assert(!redisCommand(first, "PING"));
  Round(FindMaster(argv + 2), 2);
}
