// The commands of vigil-cli. Each prints its result, and returns an error or a yes/no answer for
// the exit status. "Yes" means, for example, that the key exists, the write was applied, or the
// group has a master.
#ifndef VIGIL_CLI_COMMANDS_H_
#define VIGIL_CLI_COMMANDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/client.h"
#include "vigil/redis/rdb.h"

namespace vigil::cli {

// The parsed command line. main.cc describes each argument and the commands that use it.
struct Arguments {
  ClientOptions client;
  std::string secret_file;
  TlsOptions tls;
  std::optional<absl::Duration> timeout;
  bool yes = false;

  std::string node;
  std::string other;  // the second argument of a command that has two
  std::string path;
  std::string user;
  std::vector<std::string> words;

  bool json = false;
  bool follow = false;
  bool serve = false;
  bool all = false;
  bool read_replica = false;
  bool dry_run = false;
  bool skip_unsupported = false;
  std::optional<RdbVersion> rdb_version;
  absl::Duration interval = absl::Seconds(1);
  uint64_t count = 0;
  uint32_t keep = 0;
  std::string to_index;  // A number, "last", or empty.
  std::string bind = "127.0.0.1";
  uint16_t port = 7080;

  std::string key;
  std::optional<std::string> value;
  int database = 0;
  Freshness::Level freshness = Freshness::kLinearizable;
  std::optional<Ack> ack;
  absl::Duration ttl = absl::InfiniteDuration();
  bool raw = false;
  bool details = false;
  bool if_absent = false;

  std::string queue;
  size_t dead_letters_max = 100;

  std::string cache;
  std::optional<std::string> cache_key;
  std::optional<std::string> tag;
};

using Answer = absl::StatusOr<bool>;

// Converts a status to an Answer, where OK means yes.
inline Answer Yes(const absl::Status& status) { return status.ok() ? Answer(true) : status; }

// group_commands.cc
Answer ShowStatus(Client& client, const Arguments& arguments);
Answer ShowInfo(Client& client, const Arguments& arguments);
Answer ShowMetrics(Client& client, const Arguments& arguments);
Answer ShowQueues(Client& client, const Arguments& arguments);
Answer ShowLocks(Client& client, const Arguments& arguments);
Answer Explain(Client& client, const Arguments& arguments);
Answer ServePage(Client& client, const Arguments& arguments);
Answer Top(Client& client, const Arguments& arguments);
Answer ShowEvents(Client& client, const Arguments& arguments);
// Serves as ClientOptions::on_event for Top and ShowEvents.
void CollectEvent(const Arguments& arguments, const std::string& node, const Event& event);

// main.cc
absl::StatusOr<std::unique_ptr<Client>> Connect(const Arguments& arguments);

// queue_commands.cc
Answer ListDeadLetters(Client& client, const Arguments& arguments);
Answer RedriveDeadLetters(Client& client, const Arguments& arguments);

// key_commands.cc
Answer GetKey(Client& client, const Arguments& arguments);
Answer SetKey(Client& client, const Arguments& arguments);
Answer DeleteKeys(Client& client, const Arguments& arguments);
Answer ScanKeys(Client& client, const Arguments& arguments);

// cache_commands.cc
Answer ListCaches(Client& client, const Arguments& arguments);
Answer GetCacheEntry(Client& client, const Arguments& arguments);
Answer InvalidateCache(Client& client, const Arguments& arguments);
Answer ClearCache(Client& client, const Arguments& arguments);

// change_commands.cc
Answer AddMember(Client& client, const Arguments& arguments);
Answer RemoveMember(Client& client, const Arguments& arguments);
Answer ReplaceMember(Client& client, const Arguments& arguments);
Answer MoveMember(Client& client, const Arguments& arguments);
Answer FinishUpgrade(Client& client, const Arguments& arguments);
Answer Failover(Client& client, const Arguments& arguments);
Answer Recover(Client& client, const Arguments& arguments);

// config_commands.cc
Answer GetConfig(Client& client, const Arguments& arguments);
Answer SetConfig(Client& client, const Arguments& arguments);

// file_commands.cc. The commands without a Client parameter work on this machine's files.
Answer CheckCopies(Client& client, const Arguments& arguments);
Answer MakeBackup(Client& client, const Arguments& arguments);
Answer Verify(const Arguments& arguments);
Answer Restore(const Arguments& arguments);
Answer ShowLog(const Arguments& arguments);
Answer Import(Client& client, const Arguments& arguments);
Answer Export(Client& client, const Arguments& arguments);
Answer CountDropped(Client& client, const Arguments& arguments);
Answer ShowDropped(const Arguments& arguments);

// redis_aof.cc and redis_migration.cc; only if VIGIL_HAS_REDIS.
Answer ImportAof(Client& client, const Arguments& arguments);
Answer Migrate(const Arguments& arguments);

}  // namespace vigil::cli

#endif  // VIGIL_CLI_COMMANDS_H_
