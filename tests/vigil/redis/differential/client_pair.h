// ClientPair: a connection to Vigil and one to Redis, which get the same commands.
#ifndef VIGIL_TESTS_REDIS_DIFFERENTIAL_CLIENT_PAIR_H_
#define VIGIL_TESTS_REDIS_DIFFERENTIAL_CLIENT_PAIR_H_

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/vigil/redis/differential/forms.h"
#include "tests/vigil/redis/socket_client.h"

namespace vigil::redis {

struct Sockets {
  std::string ours;
  std::string theirs;
};

class ClientPair {
 public:
  ClientPair(const Sockets& sockets, const Forms& forms)
      : ours(sockets.ours), theirs(sockets.theirs), forms_(forms) {}

  // Sends `command`, and compares the replies. `eval` is put before it: an EVAL that runs its
  // arguments as a command.
  testing::AssertionResult Agree(const Words& command, const Words& eval = {});
  // Compares all keys of the databases 0 and 1.
  testing::AssertionResult AgreeOnData();
  // Likewise, after each server in turn has restored the other's dumps of database 0.
  testing::AssertionResult AgreeAfterRestoring();
  // Of those databases. Unlike FLUSHALL, it works through a replica.
  void DeleteAllKeys();

  bool in_multi() const { return in_multi_; }
  // Whether the last command may have flushed or swapped a database. Vigil's WATCH then also fails
  // for a key that neither database had.
  bool replaced_database() const { return replaced_database_; }
  void LetWatchFail() { watch_may_fail_ = true; }

  SocketClient ours;
  SocketClient theirs;

 private:
  testing::AssertionResult AgreeOnExec();
  testing::AssertionResult AgreeOnScan(const Words& command);
  // Compares the replies to `command`, and undoes what it did at random.
  testing::AssertionResult Settle(const Words& command, const std::string& actual,
                                  const std::string& expected);

  const Forms& forms_;
  std::vector<Words> queued_;
  bool in_multi_ = false;
  bool replaced_database_ = false;
  bool watch_may_fail_ = false;
};

// For messages: quoted, and shortened.
std::string Printable(const Words& command);

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_DIFFERENTIAL_CLIENT_PAIR_H_
