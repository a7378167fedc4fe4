#include "vigil/redis/recipes/cache_read.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {

namespace {

size_t BytesOfKeys(const std::vector<std::string>& keys) {
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  return bytes;
}

}  // namespace

std::string CacheErrorOf(const absl::Status& status) {
  if (absl::IsUnknown(status)) return absl::StrCat("LOADFAILED ", status.message());
  if (absl::IsUnavailable(status)) return absl::StrCat("TRYAGAIN ", status.message());
  if (absl::IsOutOfRange(status)) return absl::StrCat("LATE ", status.message());
  if (absl::IsUnimplemented(status)) return absl::StrCat("TOOOLD ", status.message());
  return RecipeErrorOf(status);
}

CacheRead::CacheRead(Session& session, ByteCache cache, std::vector<std::string> keys, bool many)
    : session_(session),
      cache_(std::move(cache)),
      keys_(std::move(keys)),
      key_bytes_(BytesOfKeys(keys_)),
      many_(many) {
  // Remove duplicate keys. Otherwise a short request could fetch many copies of a large value.
  std::set<std::string_view> seen;
  for (const std::string& key : keys_) {
    if (seen.insert(key).second) asked_.push_back(key);
  }
}

void CacheRead::Start(Session& session, ByteCache cache, std::vector<std::string> keys, bool many) {
  auto& reads = session.state().cache_reads;
  size_t total = keys.size();
  auto kept = reads.end();
  size_t bytes = BytesOfKeys(keys);
  while (kept != reads.begin() && (total += kept[-1]->keys_.size()) <= kMaxKeys &&
         (bytes += kept[-1]->key_bytes_) <= kMaxKeyBytes)
    --kept;
  reads.erase(reads.begin(), kept);
  reads.push_back(std::make_shared<CacheRead>(session, std::move(cache), std::move(keys), many));
  reads.back()->AskCache();
}

CacheRead* CacheRead::Find(Session& session, std::string_view name, std::string_view token) {
  for (const auto& read : session.state().cache_reads) {
    if (read->load_ && read->load_->token == token && read->cache_.name() == name)
      return read.get();
  }
  return nullptr;
}

bool CacheRead::IsLoading(Session& session, std::string_view name,
                          const std::vector<std::string>& keys) {
  const auto& reads = session.state().cache_reads;
  if (reads.empty()) return false;
  const std::set<std::string_view> wanted(keys.begin(), keys.end());
  return std::ranges::any_of(reads, [&](const auto& read) {
    return read->load_ && read->cache_.name() == name &&
           std::ranges::any_of(read->load_->keys,
                               [&](const std::string& key) { return wanted.contains(key); });
  });
}

void CacheRead::Fill(std::vector<Entry> entries) {
  Load load = *std::exchange(load_, std::nullopt);
  ByteCache::Loaded loaded;
  for (size_t i = 0; i < entries.size(); ++i) {
    const std::string& key = load.keys[i];
    values_[key] = entries[i].value;
    if (entries[i].value) loaded[key] = *std::move(entries[i].value);
    (*load.options)[key] = std::move(entries[i].options);
  }
  has_filled_ = true;
  load.loaded(std::move(loaded));
  AwaitEvent();
}

void CacheRead::Fail(std::string_view message) {
  Load load = *std::exchange(load_, std::nullopt);
  has_filled_ = false;
  load.loaded(absl::UnknownError(std::string(message)));
  AwaitEvent();
}

void CacheRead::AskCache() {
  has_filled_ = false;
  // Give the cache's callbacks only a weak pointer, so that closing the connection destroys this
  // read and abandons its load.
  const auto post = [weak = weak_from_this()](Event event) {
    if (const auto read = weak.lock()) read->Post(std::move(event));
  };
  const auto loader = [post](const std::vector<std::string>& keys, ByteCache::EntryOptions& options,
                             Done<ByteCache::Loaded> loaded) {
    post(Load{keys, &options, std::move(loaded)});
  };
  const AsyncOperation begun = cache_.async().GetMany(asked_, loader).Then([post](Result result) {
    post(std::move(result));
  });
  if (!begun.accepted()) Post(Result(begun.status()));
  AwaitEvent();
}

void CacheRead::Post(Event event) {
  std::function<void()> wake;
  {
    const MutexLock lock(mutex_);
    events_.push_back(std::move(event));
    wake.swap(wake_);
  }
  if (wake) wake();
}

void CacheRead::AwaitEvent() {
  // Capturing `this` is safe: the reply is written only if the session still waits for it, and the
  // session then still owns this read.
  std::function<void()> wake = [this, answer = session_.Delegate()] {
    answer([this](Reply& reply) { HandleEvent(reply); });
  };
  {
    const MutexLock lock(mutex_);
    if (events_.empty()) return wake.swap(wake_);
  }
  wake();
}

void CacheRead::HandleEvent(Reply& reply) {
  Event event = [this] {
    const MutexLock lock(mutex_);
    Event first = std::move(events_.front());
    events_.pop_front();
    return first;
  }();
  if (Load* const load = std::get_if<Load>(&event)) {
    load_ = std::move(*load);
    // The token is random, so that a token from another connection cannot match a load of this one.
    load_->token = absl::StrCat(absl::Hex(RandomFromSystem(), absl::kZeroPad16));
    reply.Map(2);
    reply.Field("token", load_->token);
    reply.Bulk("keys");
    return reply.Bulks(load_->keys);
  }
  Result& result = std::get<Result>(event);
  absl::Status status = result.status();
  if (status.ok()) {
    // Add the cache's results, but do not overwrite values that the client has loaded. After a
    // timeout or within SWR, the cache may return stale values for those keys.
    for (size_t i = 0; i < asked_.size(); ++i)
      values_.try_emplace(asked_[i], std::move((*result)[i]));
  } else if (absl::IsDeadlineExceeded(status) && has_filled_) {
    // The call timed out, but the client has delivered its values. Keep them, and ask the cache
    // again for any remaining keys. The timeout includes the client's own loading time, which must
    // not make the read fail.
    std::erase_if(asked_, [&](const std::string& key) { return values_.contains(key); });
    if (!asked_.empty()) return AskCache();
    status = absl::OkStatus();
  }
  if (status.ok()) {
    ReplyValues(reply);
  } else {
    reply.Error(CacheErrorOf(status));
  }
  End();
}

void CacheRead::End() { std::erase(session_.state().cache_reads, shared_from_this()); }

void CacheRead::ReplyValues(Reply& reply) const {
  if (many_) {
    reply.Map(1);
    reply.Bulk("values");
    reply.Array(keys_.size());
  }
  for (const std::string& key : keys_) {
    const std::optional<std::string>& value = values_.at(key);
    if (value) {
      reply.Bulk(*value);
    } else {
      reply.Null();
    }
  }
}

}  // namespace vigil::redis
