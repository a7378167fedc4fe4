// The commands that list and invalidate caches.
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "vigil/cache.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/internal/dashboard/survey.h"

namespace vigil::cli {
namespace {

void AddTo(CacheStatus& sum, const CacheStatus& each) {
  sum.hits += each.hits;
  sum.stale_hits += each.stale_hits;
  sum.misses += each.misses;
  sum.loads += each.loads;
  sum.load_errors += each.load_errors;
  sum.load_time += each.load_time;
  sum.dropped_fills += each.dropped_fills;
  sum.pending_fills += each.pending_fills;
  sum.undelivered_invalidations += each.undelivered_invalidations;
}

Row RowOf(const std::string& name, const CacheStatus& sum) {
  const std::string mean_load_time =
      sum.loads == 0 ? "-"
                     : absl::StrFormat("%.1fms", absl::ToDoubleMilliseconds(sum.load_time) /
                                                     static_cast<double>(sum.loads));
  return {Printable(name),
          absl::StrCat(sum.hits),
          absl::StrCat(sum.stale_hits),
          absl::StrCat(sum.misses),
          absl::StrCat(sum.loads),
          absl::StrCat(sum.load_errors),
          mean_load_time,
          absl::StrCat(sum.dropped_fills),
          absl::StrCat(sum.pending_fills),
          absl::StrCat(sum.undelivered_invalidations)};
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

Answer ListCaches(Client& client, const Arguments&) {
  const dashboard::Survey survey(client);
  std::map<std::string, CacheStatus> sums;
  bool complete = true;
  for (const auto& [name, status] : survey.nodes) {
    if (status.ok()) {
      for (const CacheStatus& each : status->caches) AddTo(sums[each.name], each);
    } else {
      std::cerr << "'" << name << "' is left out: " << status.status().message() << "\n";
      complete = false;
    }
  }
  std::vector<Row> rows = {{"CACHE", "HITS", "STALE", "MISSES", "LOADS", "ERRORS", "MEAN-LOAD",
                            "DROPPED", "PENDING", "UNDELIVERED"}};
  for (const auto& [name, sum] : sums) rows.push_back(RowOf(name, sum));
  std::cout << Table(rows);
  return complete;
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
