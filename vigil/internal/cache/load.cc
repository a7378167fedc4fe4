#include "vigil/internal/cache/load.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

absl::Status CheckPeriod(const char* name, absl::Duration value, bool may_be_zero) {
  if (value > absl::ZeroDuration() || (may_be_zero && value == absl::ZeroDuration()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(name, " is ", absl::FormatDuration(value),
                   "; allowed: ", may_be_zero ? "0 or more" : "more than 0"));
}

}  // namespace

absl::Status CheckCacheName(std::string_view name) {
  constexpr size_t kBytesMax = 128;
  if (!name.empty() && name.size() <= kBytesMax && std::ranges::none_of(name, absl::ascii_iscntrl))
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "the cache's name is '", absl::CHexEscape(std::string(name.substr(0, kBytesMax))),
      "'; allowed: 1 to ", kBytesMax, " bytes, without control characters"));
}

absl::Status CheckSourceLag(absl::Duration lag) {
  if (lag <= absl::Hours(1)) return CheckPeriod("source_lag", lag, true);
  return absl::InvalidArgumentError(
      absl::StrCat("source_lag is ", absl::FormatDuration(lag), "; allowed: 0 to 1h"));
}

absl::Status CheckCacheOptions(const CacheOptions& options) {
  absl::Status valid = CheckPeriod("ttl", options.ttl, false);
  if (!(options.jitter >= 0 && options.jitter <= 1)) {
    valid.Update(absl::InvalidArgumentError(
        absl::StrCat("jitter is ", options.jitter, "; allowed: 0 to 1")));
  }
  valid.Update(CheckPeriod("stale_while_revalidate", options.stale_while_revalidate, true));
  valid.Update(CheckPeriod("stale_if_error", options.stale_if_error, true));
  valid.Update(CheckPeriod("not_found_ttl", options.not_found_ttl, true));
  if (options.timeout) valid.Update(CheckPeriod("timeout", *options.timeout, false));
  valid.Update(CheckPeriod("abandon_load_after", options.abandon_load_after, false));
  // A node is confirmed once a second. With a lower bound, a short delay would cause misses.
  if (options.max_staleness < absl::Seconds(3)) {
    valid.Update(absl::InvalidArgumentError(
        absl::StrCat("max_staleness is ", absl::FormatDuration(options.max_staleness),
                     "; allowed: 3s or more")));
  }
  valid.Update(CheckSourceLag(options.source_lag));
  return valid;
}

absl::Status CheckEntryOptions(const NamedCache& cache, const CacheEntryOptions& options,
                               size_t max_key_bytes) {
  if (options.tags.size() > CacheEntryOptions::kMaxTags) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the entry has ", options.tags.size(), " tags; allowed: ", CacheEntryOptions::kMaxTags));
  }
  for (const std::string& tag : options.tags) {
    const size_t bytes = cache.entry_prefix.size() + tag.size();
    if (bytes <= max_key_bytes) continue;
    return absl::InvalidArgumentError(absl::StrCat("a tag and the cache's name have ", bytes,
                                                   " bytes; max_key_bytes is ", max_key_bytes));
  }
  if (!options.ttl) return absl::OkStatus();
  return CheckPeriod("the entry's ttl", *options.ttl, true);
}

WallTime After(WallTime now, absl::Duration period) {
  WallTime end;
  if (__builtin_add_overflow(now.ms, absl::ToInt64Milliseconds(period), &end.ms))
    return engine::CacheEntry::kNever;
  return end;
}

WallTime StaleUntil(WallTime fresh_until, const CacheOptions& options) {
  return After(fresh_until, std::max(options.stale_while_revalidate, options.stale_if_error));
}

std::vector<uint64_t> HashesOfTags(const NamedCache& cache, absl::Span<const std::string> tags) {
  std::vector<uint64_t> hashes;
  for (const std::string& tag : tags) {
    hashes.push_back(
        engine::MarkId::Of(engine::CacheKeyOf(cache.name(), engine::CacheScope::kTag, tag)).hash);
  }
  return hashes;
}

absl::StatusOr<engine::CacheEntry> MakeEntry(const NamedCache& cache, const CacheOptions& options,
                                             internal::LoadedEntry loaded, WallTime now,
                                             double random) {
  const bool found = loaded.value.ok();
  if (!found && !absl::IsNotFound(loaded.value.status())) return loaded.value.status();

  engine::CacheEntry entry;
  entry.version = options.version;
  absl::Duration ttl = loaded.options.ttl.value_or(found ? options.ttl : options.not_found_ttl);
  if (options.jitter > 0) ttl *= 1 - options.jitter * random;
  entry.fresh_until = entry.expires_at = After(now, ttl);
  if (found) {
    entry.value = *std::move(loaded.value);
    if (ttl > absl::ZeroDuration()) entry.expires_at = StaleUntil(entry.fresh_until, options);
  } else {
    entry.kind = engine::CacheEntry::Kind::kNotFound;
    entry.value = std::string(loaded.value.status().message());
  }
  entry.tags = HashesOfTags(cache, loaded.options.tags);
  return entry;
}

}  // namespace vigil
