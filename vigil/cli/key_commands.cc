// The commands that read and write keys.
#include <algorithm>
#include <iostream>
#include <sstream>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/cli/collection_text.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/operation.h"
#include "vigil/reason.h"

namespace vigil::cli {
namespace {

void PrintDetails(uint64_t version, absl::Time expires_at) {
  const absl::Duration ttl =
      std::max(expires_at - absl::Now(), absl::ZeroDuration());
  std::cout << "version " << version << ", ttl "
            << (ttl == absl::InfiniteDuration()
                    ? "none"
                    : absl::FormatDuration(
                          absl::Trunc(ttl, absl::Milliseconds(1))))
            << "\n";
}

// Without its heartbeat a lock is free at once, before its holder knows.
absl::Status CheckNoHeartbeat(std::string_view key, int database) {
  if (database != kProtectedDatabase || !key.starts_with("lock:beat:"))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      "to break a lock, delete only lock:owner:NAME; nothing was changed");
}

}  // namespace

Answer GetKey(Client& client, const Arguments& arguments) {
  const absl::StatusOr<FreshValue> value =
      client.Get(arguments.key, Freshness{.level = arguments.freshness},
                 {arguments.database}, arguments.client.timeout);
  if (absl::IsNotFound(value.status())) {
    std::cerr << "no such key\n";
    return false;
  }
  if (absl::IsUnavailable(value.status()) &&
      arguments.freshness != Freshness::kLocal) {
    return absl::UnavailableError(absl::StrCat(
        value.status().message(), "; --stale reads without a master"));
  }
  if (ReasonOf(value.status()) == Reason::kWrongType && !arguments.raw) {
    if (arguments.details) {
      const auto key = client.Inspect(arguments.key, {arguments.database});
      if (!key.ok()) return key.status();
      PrintDetails(key->version, key->expires_at);
    }
    return Yes(PrintCollection(client, {arguments.key, arguments.database}));
  }
  if (!value.ok()) return value.status();
  if (arguments.details) PrintDetails(value->version, value->expires_at);
  const bool escaped = OutputIsTerminal() && !arguments.raw;
  std::cout << (escaped ? Printable(value->data) : value->data)
            << (arguments.raw ? "" : "\n");
  return true;
}

Answer SetKey(Client& client, const Arguments& arguments) {
  if (auto s = CheckNoHeartbeat(arguments.key, arguments.database); !s.ok())
    return s;
  std::ostringstream input;
  if (!arguments.value) input << std::cin.rdbuf();
  const absl::StatusOr<SetResult> set =
      client.Set(arguments.key, arguments.value.value_or(input.str()),
                 {.ttl = arguments.ttl,
                  .when = arguments.if_absent ? When::kIfAbsent : When::kAlways,
                  .ack = arguments.ack,
                  .timeout = arguments.client.timeout,
                  .database = arguments.database});
  if (!set.ok()) return set.status();
  std::cout << (set->applied ? "OK\n" : "not set: the key exists\n");
  return set->applied;
}

Answer DeleteKeys(Client& client, const Arguments& arguments) {
  for (const std::string& key : arguments.words) {
    if (auto s = CheckNoHeartbeat(key, arguments.database); !s.ok()) return s;
  }
  const absl::StatusOr<DeleteManyResult> deleted =
      client.DeleteMany(std::vector<std::string_view>(arguments.words.begin(),
                                                      arguments.words.end()),
                        {.ack = arguments.ack,
                         .timeout = arguments.client.timeout,
                         .database = arguments.database});
  if (!deleted.ok()) return deleted.status();
  std::cout << deleted->deleted << "\n";
  return deleted->deleted != 0;
}

Answer ScanKeys(Client& client, const Arguments& arguments) {
  return Yes(client.Scan(
      {.pattern = arguments.key, .count = 1000, .database = arguments.database},
      [](const std::vector<std::string>& keys) {
        for (const std::string& key : keys) std::cout << Printable(key) << "\n";
        return std::cout.good();
      }));
}

}  // namespace vigil::cli
