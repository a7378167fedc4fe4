// The commands that list, inspect and invalidate caches.
#include <algorithm>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "engine/command/cache_report.h"
#include "vigil/cache.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/internal/access.h"
#include "vigil/internal/dashboard/survey.h"

namespace vigil::cli {
namespace {

Row RowOf(const dashboard::GroupCache& sum) {
  const std::string mean_load_time =
      sum.loads == 0 ? "-"
                     : absl::StrFormat("%.1fms", absl::ToDoubleMilliseconds(sum.load_time) /
                                                     static_cast<double>(sum.loads));
  return {Printable(sum.name),
          absl::StrCat(sum.stored.entries),
          Bytes(sum.stored.bytes),
          absl::StrCat(sum.stored.evictions),
          absl::StrCat(sum.hits),
          absl::StrCat(sum.stale_hits),
          absl::StrCat(sum.misses),
          absl::StrCat(sum.loads),
          absl::StrCat(sum.load_errors),
          mean_load_time,
          absl::StrCat(sum.dropped_fills),
          absl::StrCat(sum.pending_fills),
          absl::StrCat(sum.undelivered_invalidations),
          absl::StrCat(sum.stored.open_intents),
          absl::StrCat(sum.stored.unfinished_intents),
          dashboard::MissCausesOf(sum)};
}

std::string TimeText(absl::Duration time) {
  if (time == absl::InfiniteDuration()) return "ever";
  return absl::FormatDuration(absl::Trunc(time, absl::Milliseconds(100)));
}

std::string AgeText(const engine::RecordAge& record) {
  return (record.is_lower_bound ? "at least " : "") + TimeText(record.age);
}

std::string StateText(const engine::CacheReport& report) {
  using enum engine::CacheReport::State;
  const std::string ago = report.invalidated ? " " + AgeText(*report.invalidated) + " ago" : "";
  switch (report.state) {
    case kUnknown:
      break;
    case kExpired:
      return "no entry: it has expired";
    case kEvicted:
      return "no entry: it was evicted to free memory";
    case kInvalidated:
      return "no entry: the key was last invalidated or set" + ago;
    case kCleared:
      return "invalid: the cache was cleared" + ago;
    case kTagInvalidated:
      return "invalid: one of its tags was invalidated" + ago;
    case kTagMarksMerged:
      return "invalid: too many tags were invalidated since its load";
    case kTombstone:
      return "no value: the last loaded value was too large to share, or was not to be cached";
    case kValue:
      return report.fresh_for > absl::ZeroDuration() ? "fresh" : "stale";
    case kNotFound:
      return "a cached 'not found'";
  }
  return "no entry: none was stored, or it was removed some time ago";
}

// Shows a tag by its name if the user has named it, and otherwise by its hash.
std::string TagsText(const engine::CacheReport& report, const Arguments& arguments) {
  std::vector<std::string> texts;
  for (const uint64_t hash : report.tags) {
    texts.push_back(absl::StrFormat("#%016x", hash));
    for (size_t i = 0; i < std::min(arguments.words.size(), report.named_tags.size()); ++i) {
      if (report.named_tags[i] == hash) texts.back() = Printable(arguments.words[i]);
    }
  }
  return texts.empty() ? "-" : absl::StrJoin(texts, " ");
}

Cache<std::string> CacheOf(Client& client, const Arguments& arguments) {
  return Cache<std::string>(
      client, arguments.cache,
      {.timeout = arguments.client.default_timeout, .ack = arguments.ack.value_or(Ack::kDefault)});
}

// Reports the result of an invalidation. A Client normally retries a failed invalidation later, but
// vigil-cli exits first, so the user must repeat the command.
Answer Report(const absl::Status& status) {
  if (status.ok()) std::cout << "OK\n";
  if (status.ok() || absl::IsInvalidArgument(status)) return Yes(status);
  return absl::Status(
      status.code(),
      absl::StrCat(status.message(),
                   "; vigil-cli keeps nothing for later delivery, so repeat the command"));
}

}  // namespace

Answer ListCaches(Client& client, const Arguments& arguments) {
  dashboard::Survey survey(client);
  // A CacheNode without a vote is in no topology. Only its master knows it.
  const NodeStatus* const master = survey.Find(survey.topology.master);
  for (const ReplicaStatus& replica :
       master != nullptr ? master->replicas : std::vector<ReplicaStatus>()) {
    if (!replica.linked || survey.nodes.contains(replica.name)) continue;
    Arguments direct = arguments;
    direct.client.addresses = {replica.address};
    const auto other = Connect(direct);
    survey.nodes.emplace(replica.name,
                         other.ok() ? (*other)->status(replica.name) : other.status());
  }
  bool complete = true;
  for (const auto& [name, status] : survey.nodes) {
    if (status.ok()) continue;
    std::cerr << "'" << name << "' is left out: " << status.status().message() << "\n";
    complete = false;
  }
  std::vector<Row> rows = {{"CACHE", "ENTRIES", "MEMORY", "EVICTED", "HITS", "STALE", "MISSES",
                            "LOADS", "ERRORS", "MEAN-LOAD", "DROPPED", "PENDING", "UNDELIVERED",
                            "INTENTS", "UNFINISHED", "CAUSES-OF-MISSES"}};
  for (const dashboard::GroupCache& sum : survey.Caches()) rows.push_back(RowOf(sum));
  std::cout << Table(rows);
  return complete;
}

Answer GetCacheEntry(Client& client, const Arguments& arguments) {
  using State = engine::CacheReport::State;
  const CacheKey key = CacheKey::OfEntry(arguments.cache, arguments.key);
  internal::Request read(
      {.kind = internal::Command::Kind::kRead, .rule = engine::kInspectRule, .key = key});
  for (const std::string& tag : arguments.words) read.AddKey(CacheKey::OfTag(arguments.cache, tag));
  internal::Outcome outcome;
  if (absl::Status s = internal::Access::Execute(client, read.command(), outcome); !s.ok())
    return s;
  const auto report = outcome.As<engine::CacheReport>();
  if (arguments.raw) {
    if (report.state != State::kValue) std::cerr << StateText(report) << "\n";
    if (report.state == State::kValue) std::cout << report.value;
    return report.state == State::kValue;
  }
  std::vector<Row> rows = {{"state", StateText(report)}};
  if (report.written) {
    rows.insert(rows.end(), {{"size", absl::StrCat(report.value.size(), " bytes")},
                             {"age", AgeText(*report.written)},
                             {"fresh for", TimeText(std::max(report.fresh_for, {}))},
                             {"stored for", TimeText(report.expires_in)},
                             {"tags", TagsText(report, arguments)},
                             {"version", absl::StrCat(report.version)}});
  }
  std::cout << Table(rows);
  return report.state == State::kValue || report.state == State::kNotFound;
}

Answer InvalidateCache(Client& client, const Arguments& arguments) {
  if (arguments.cache_key.has_value() == arguments.tag.has_value())
    return absl::InvalidArgumentError("give either a KEY or --tag TAG");
  const Cache<std::string> cache = CacheOf(client, arguments);
  return Report(arguments.tag ? cache.InvalidateTag(*arguments.tag).status()
                              : cache.Invalidate(*arguments.cache_key).status());
}

Answer ClearCache(Client& client, const Arguments& arguments) {
  return Report(CacheOf(client, arguments).Clear().status());
}

}  // namespace vigil::cli
