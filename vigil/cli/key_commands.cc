// The commands that read and write keys.
#include <algorithm>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/client.h"
#include "vigil/internal/any_age.h"
#include "vigil/operation.h"
#include "vigil/reason.h"
#include "vigil/vigil.h"

namespace vigil::cli {
namespace {

// Formats one element of a collection as a line, with tabs between its parts.
std::string ElementLine(const std::string& value) { return Printable(value); }
std::string ElementLine(const std::pair<std::string, std::string>& field) {
  return Printable(field.first) + "\t" + Printable(field.second);
}
std::string ElementLine(const ScoredMember& each) {
  return Printable(each.member) + "\t" + ScoreText(each.score);
}
std::string ElementLine(const StreamEntry& entry) {
  std::string line = entry.id.ToString();
  for (const auto& field : entry.fields) line += "\t" + ElementLine(field);
  return line;
}

// Prints all elements in pages. read(count) must return the next elements, or an empty list at the
// end.
template <typename Read>
absl::Status PrintInSteps(Read read) {
  for (uint32_t count = 1024; std::cout.good();) {
    const auto elements = read(count);
    if (ReasonOf(elements.status()) == Reason::kTooLarge && count > 1) {
      count /= 4;
      continue;
    }
    if (!elements.ok() || elements->empty()) return elements.status();
    for (const auto& each : *elements) std::cout << ElementLine(each) << "\n";
  }
  return absl::OkStatus();
}

template <typename Scanned>
absl::Status PrintByScan(const Scanned& handle) {
  uint64_t cursor = 0;
  bool done = false;
  return PrintInSteps([&](uint32_t count) -> absl::StatusOr<decltype(handle.Scan()->items)> {
    decltype(handle.Scan()->items) items;
    while (!done && items.empty()) {
      auto page = handle.Scan({.cursor = cursor, .count = count});
      if (!page.ok()) return page.status();
      items = std::move(page->items);
      cursor = page->cursor;
      done = cursor == 0;
    }
    return items;
  });
}

template <typename Range>
absl::Status PrintByRank(Range range) {
  int64_t next = 0;
  return PrintInSteps([&](uint32_t count) {
    auto elements = range(next, next + count - 1);
    if (elements.ok()) next += std::ssize(*elements);
    return elements;
  });
}

// Prints one line for each element. The collection is read from the master in pages, so concurrent
// writes may or may not show.
absl::Status PrintCollection(Client& client, const KeyName& key) {
  const absl::StatusOr<KeyInfo> info = client.Inspect(key.name, {key.database});
  if (!info.ok()) return info.status();
  switch (info->type) {
    case ValueType::kString:
      return absl::AbortedError("the key was replaced meanwhile; try again");
    case ValueType::kHash:
      return PrintByScan(client.Hash(key));
    case ValueType::kSet:
      return PrintByScan(client.UnorderedSet(key));
    case ValueType::kList:
      return PrintByRank(
          [&](int64_t first, int64_t last) { return client.List(key).Range(first, last); });
    case ValueType::kSortedSet:
      return PrintByRank([&](int64_t first, int64_t last) {
        return client.SortedSet(key).Range({.first = first, .last = last});
      });
    case ValueType::kStream:
      return PrintInSteps([&, last = StreamId{}](uint32_t count) mutable {
        auto entries = client.Stream(key).Read(last, {.count = count});
        if (entries.ok() && !entries->empty()) last = entries->back().id;
        return entries;
      });
  }
  return absl::UnimplementedError("this vigil-cli does not know the key's type; use a newer one");
}

void PrintDetails(const Version& version, absl::Time expires_at) {
  const absl::Duration ttl = std::max(expires_at - absl::Now(), absl::ZeroDuration());
  std::cout << "version " << version.ToString() << ", ttl "
            << (ttl == absl::InfiniteDuration()
                    ? "none"
                    : absl::FormatDuration(absl::Trunc(ttl, absl::Milliseconds(1))))
            << "\n";
}

// Returns an error if `key` is the key in which the holder of a lock renews its lease. Deleting
// that key would free the lock at once, before the holder notices that it has lost the lock.
absl::Status CheckNoHeartbeat(std::string_view key, int database) {
  if (database != kProtectedDatabase || !key.starts_with("lock:beat:")) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "to break a lock, delete only lock:owner:NAME; nothing was changed");
}

}  // namespace

Answer GetKey(Client& client, const Arguments& arguments) {
  const AnyAge exempt(arguments.freshness == Freshness::kLocal ? &client : nullptr);
  const absl::StatusOr<FreshValue> value =
      client.Get(arguments.key, Freshness{.level = arguments.freshness}, {arguments.database},
                 arguments.client.default_timeout);
  if (absl::IsNotFound(value.status())) {
    std::cerr << "no such key\n";
    return false;
  }
  if (absl::IsUnavailable(value.status()) && arguments.freshness != Freshness::kLocal) {
    return absl::UnavailableError(
        absl::StrCat(value.status().message(), "; --stale reads without a master"));
  }
  if (ReasonOf(value.status()) == Reason::kWrongType && !arguments.raw) {
    if (arguments.details) {
      const auto key = client.Inspect(arguments.key, {arguments.database});
      if (!key.ok()) return key.status();
      PrintDetails(key->version, key->expires_at);
    }
    return Yes(PrintCollection(client, {arguments.key, {arguments.database}}));
  }
  if (!value.ok()) return value.status();
  if (arguments.details) PrintDetails(value->version, value->expires_at);
  const bool escaped = OutputIsTerminal() && !arguments.raw;
  std::cout << (escaped ? Printable(value->data) : value->data) << (arguments.raw ? "" : "\n");
  return true;
}

Answer SetKey(Client& client, const Arguments& arguments) {
  if (auto s = CheckNoHeartbeat(arguments.key, arguments.database); !s.ok()) return s;
  std::ostringstream input;
  if (!arguments.value) input << std::cin.rdbuf();
  const absl::StatusOr<SetResult> set =
      client.Set(arguments.key, arguments.value.value_or(input.str()),
                 {.ttl = arguments.ttl,
                  .when = arguments.if_absent ? When::kIfAbsent : When::kAlways,
                  .ack = arguments.ack.value_or(Ack::kDefault),
                  .timeout = arguments.client.default_timeout,
                  .database = arguments.database});
  if (!set.ok()) return set.status();
  std::cout << (set->applied ? "OK\n" : "not set: the key exists\n");
  return set->applied;
}

Answer DeleteKeys(Client& client, const Arguments& arguments) {
  for (const std::string& key : arguments.words) {
    if (auto s = CheckNoHeartbeat(key, arguments.database); !s.ok()) return s;
  }
  const absl::StatusOr<DeleteManyResult> deleted = client.DeleteMany(
      std::vector<std::string_view>(arguments.words.begin(), arguments.words.end()),
      {.ack = arguments.ack.value_or(Ack::kDefault),
       .timeout = arguments.client.default_timeout,
       .database = arguments.database});
  if (!deleted.ok()) return deleted.status();
  std::cout << deleted->deleted << "\n";
  return deleted->deleted != 0;
}

Answer ScanKeys(Client& client, const Arguments& arguments) {
  const AnyAge exempt(arguments.freshness == Freshness::kLocal ? &client : nullptr);
  return Yes(client.Scan({.pattern = arguments.key, .count = 1000, .database = arguments.database},
                         [](const std::vector<std::string>& keys) {
                           for (const std::string& key : keys) std::cout << Printable(key) << "\n";
                           return std::cout.good();
                         }));
}

}  // namespace vigil::cli
