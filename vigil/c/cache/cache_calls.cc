// The functions of vigil/c.h for caches and their loads.
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "engine/concurrency/fork.h"
#include "vigil/c.h"
#include "vigil/c/boundary.h"
#include "vigil/c/cache/cache_port.h"
#include "vigil/c/cache/opened_cache.h"
#include "vigil/c/option_lines.h"
#include "vigil/c/package_calls.h"
#include "vigil/internal/option_table.h"
#include "vigil/untyped_cache.h"

struct vigil_load {
  std::shared_ptr<vigil::c::OpenedCache> opened;
  std::optional<vigil::c::PortLoad> running;  // Empty once the load has ended.
  vigil::ForkDetector fork = {};
};

namespace vigil::c {
namespace {

using ReadKind = internal::UntypedCache::ReadKind;

// Where a call stores the value that it returns.
class ValueOut {
 public:
  ValueOut(char** value, size_t* size) : value_(value), size_(size) {
    if (value != nullptr) *value = nullptr;
  }
  bool valid() const { return value_ != nullptr && size_ != nullptr; }
  void operator()(std::string_view bytes) const { CopyOut(bytes, value_, size_); }
  bool operator()(size_t /*index*/, internal::FoundValue& found) const {
    (*this)(found.bytes);
    return true;
  }

 private:
  char** value_;
  size_t* size_;
};

// Returns the result of a read that needs no load and no wait. Counts no miss.
std::optional<absl::Status> TryHitOf(const OpenedCache& opened, std::string_view key, ReadKind kind,
                                     const ValueOut& out) {
  auto hits = opened.cache.TryHits({{&key, 1}, kind}, /*at_once=*/false, out);
  if (!hits.missed.empty()) return std::nullopt;
  return std::move(hits.status);
}

absl::StatusOr<CacheEntryOptions> EntryOptionsOf(const vigil_options* options) {
  const RequestOptions& given = OrDefaults(options);
  for (const auto& [name, text] : given.texts) {
    if (name == "ttl" || name == "tag") continue;
    return absl::InvalidArgumentError(
        absl::StrCat("the option ", name, " is not for an entry of a cache; allowed: ttl and tag"));
  }
  CacheEntryOptions entry{.tags = given.tags};
  if (given.ttl) entry.ttl = *given.ttl;
  return entry;
}

// The port would close the connection, without saying why.
absl::Status CheckWordSize(std::string_view word) {
  if (word.size() <= kValueBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError("the key or the value exceeds 64 MiB");
}

absl::StatusOr<PortLoad> TakeRunning(vigil_load& load) {
  std::optional<PortLoad> running = std::exchange(load.running, std::nullopt);
  if (!running) return absl::FailedPreconditionError("the load has ended already; destroy it");
  return *std::move(running);
}

absl::Status FillLoad(vigil_load& load, const vigil_options* options,
                      std::optional<std::string_view> value) {
  const absl::StatusOr<CacheEntryOptions> entry = EntryOptionsOf(options);
  if (!entry.ok()) return entry.status();
  if (absl::Status s = CheckWordSize(value.value_or("")); !s.ok()) return s;
  absl::StatusOr<PortLoad> running = TakeRunning(load);
  if (!running.ok()) return running.status();
  return load.opened->port.Fill(*std::move(running), value, *entry);
}

absl::Status OpenCacheOf(vigil_node* node, Owner& owner, const char* name, const char* lines,
                         vigil_cache** cache) {
  const absl::StatusOr<CacheOptions> options = ParseCacheLines(lines);
  if (!options.ok()) return options.status();
  if (options->timeout > Duration(kRequestTimeoutMax))
    return absl::InvalidArgumentError("the timeout of a cache is at most 1m");
  internal::UntypedCache opened = owner.OpenCache(name, *options);
  // A cache reports a bad name or option in its first call, which is here a read of no keys.
  const auto no_value = [](size_t, internal::FoundValue&) { return true; };
  if (auto hits = opened.TryHits({{}, ReadKind::kGetMany}, false, no_value); !hits.status.ok())
    return hits.status;
  *cache = new vigil_cache{std::make_shared<OpenedCache>(node, std::move(opened), *options)};
  return absl::OkStatus();
}

}  // namespace
}  // namespace vigil::c

using vigil::CacheKey;
using vigil::c::IsValid;
using vigil::c::OpenedCache;
using vigil::c::ValueOut;
using vigil::c::WithCacheOf;

int vigil_cache_open(vigil_node* node, const char* name, const char* lines, vigil_cache** cache,
                     vigil_error** error) {
  if (cache != nullptr) *cache = nullptr;
  const bool valid = name != nullptr && lines != nullptr && cache != nullptr;
  return vigil::c::WithNode(node, valid, error, [&](vigil::c::NodeHandle& handle) {
    return handle.WithOwner([&](vigil::c::Owner& owner) {
      return vigil::c::OpenCacheOf(node, owner, name, lines, cache);
    });
  });
}

void vigil_cache_destroy(vigil_cache* cache) { vigil::c::DestroyUnlessForked(cache); }

// --- Reads

int vigil_cache_get(vigil_cache* cache, const char* key, size_t key_size, char** value,
                    size_t* value_size, vigil_load** load, vigil_error** error) {
  const ValueOut out(value, value_size);
  if (load != nullptr) *load = nullptr;
  const bool valid = IsValid(key, key_size) && out.valid() && load != nullptr;
  return WithCacheOf(cache, valid, error, [&](OpenedCache& opened) {
    const std::string_view name(key, key_size);
    if (absl::Status s = vigil::c::CheckWordSize(name); !s.ok()) return s;
    if (auto hit = TryHitOf(opened, name, vigil::c::ReadKind::kGet, out)) return *std::move(hit);
    auto missed = opened.port.Get(name, out);
    if (!missed.ok() || !missed->has_value()) return missed.status();
    *load = new vigil_load{cache->opened, *std::move(missed)};
    return absl::NotFoundError("");
  });
}

int vigil_cache_get_if_present(vigil_cache* cache, const char* key, size_t key_size, char** value,
                               size_t* value_size, vigil_error** error) {
  const ValueOut out(value, value_size);
  return WithCacheOf(cache, IsValid(key, key_size) && out.valid(), error, [&](OpenedCache& opened) {
    return opened.cache.GetIfPresent({key, key_size}, out);
  });
}

int vigil_cache_try_hit(vigil_cache* cache, const char* key, size_t key_size, char** value,
                        size_t* value_size) {
  const ValueOut out(value, value_size);
  const bool valid = IsValid(key, key_size) && out.valid();
  return WithCacheOf(cache, valid, nullptr, [&](OpenedCache& opened) {
    return TryHitOf(opened, {key, key_size}, vigil::c::ReadKind::kGetIfPresent, out)
        .value_or(absl::UnavailableError(""));
  });
}

// --- Loads

int vigil_load_finish(vigil_load* load, const vigil_options* options, const char* value,
                      size_t value_size, vigil_error** error) {
  return WithCacheOf(load, IsValid(value, value_size), error, [&](OpenedCache&) {
    return vigil::c::FillLoad(*load, options, std::string_view(value, value_size));
  });
}

int vigil_load_not_found(vigil_load* load, const vigil_options* options, vigil_error** error) {
  return WithCacheOf(load, true, error, [&](OpenedCache&) {
    return vigil::c::FillLoad(*load, options, std::nullopt);
  });
}

int vigil_load_fail(vigil_load* load, const char* message, char** value, size_t* value_size,
                    vigil_error** error) {
  const ValueOut out(value, value_size);
  return WithCacheOf(load, message != nullptr && out.valid(), error, [&](OpenedCache& opened) {
    absl::StatusOr<vigil::c::PortLoad> running = vigil::c::TakeRunning(*load);
    if (!running.ok()) return running.status();
    return opened.port.Fail(*std::move(running), message, out);
  });
}

void vigil_load_destroy(vigil_load* load) { vigil::c::DestroyUnlessForked(load); }

// --- Writes

int vigil_cache_set(vigil_cache* cache, const vigil_options* options, const char* key,
                    size_t key_size, const char* value, size_t value_size, vigil_error** error) {
  const bool valid = IsValid(key, key_size) && IsValid(value, value_size);
  return WithCacheOf(cache, valid, error, [&](OpenedCache& opened) {
    auto entry = vigil::c::EntryOptionsOf(options);
    if (!entry.ok()) return entry.status();
    const std::string_view bytes(value, value_size);
    return opened.cache.Set({key, key_size}, {std::string(bytes), *std::move(entry)}).status();
  });
}

int vigil_cache_invalidate(vigil_cache* cache, const char* key, size_t key_size,
                           vigil_error** error) {
  return WithCacheOf(cache, IsValid(key, key_size), error, [&](OpenedCache& opened) {
    const std::string_view name(key, key_size);
    return opened.cache.Invalidate(CacheKey::OfEntry(opened.cache.name(), name)).status();
  });
}

int vigil_cache_invalidate_tag(vigil_cache* cache, const char* tag, vigil_error** error) {
  return WithCacheOf(cache, tag != nullptr, error, [&](OpenedCache& opened) {
    return opened.cache.Invalidate(CacheKey::OfTag(opened.cache.name(), tag)).status();
  });
}

int vigil_cache_clear(vigil_cache* cache, vigil_error** error) {
  return WithCacheOf(cache, true, error, [&](OpenedCache& opened) {
    return opened.cache.Invalidate(CacheKey::OfCache(opened.cache.name())).status();
  });
}
