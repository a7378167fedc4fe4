#include "vigil/recipes/lock_keys.h"

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "engine/base/random.h"
#include "vigil/operation.h"

namespace vigil::recipes {

LockKeys::LockKeys(Store& store, std::string_view name,
                   const LockOptions& options)
    : store_(store),
      options_(options),
      owner_(std::string("lock:owner:").append(name)),
      beat_(std::string("lock:beat:").append(name)),
      caller_(absl::StrCat(RandomFromSystem())) {}

std::string LockKeys::NewHeartbeat() const {
  return absl::StrCat(absl::FormatDuration(options_.ttl), " ",
                      absl::ToUnixMillis(absl::Now()), " ", caller_);
}

absl::StatusOr<LockWaiter::Heartbeat> LockKeys::ReadHeartbeat() const {
  const auto value =
      store_.Get(beat_, Freshness::Linearizable(), {kProtectedDatabase});
  if (absl::IsNotFound(value.status())) return LockWaiter::Heartbeat{};
  if (!value.ok()) return value.status();
  LockWaiter::Heartbeat heartbeat{.version = value->version};
  const std::vector<std::string> words =
      absl::StrSplit(value->data, absl::MaxSplits(' ', 2));
  int64_t written_ms = 0;
  if (words.size() != 3 || !absl::ParseDuration(words[0], &heartbeat.ttl) ||
      !absl::SimpleAtoi(words[1], &written_ms))
    return absl::DataLossError(beat_ + " was not written by a lock");
  heartbeat.age = absl::Now() - absl::FromUnixMillis(written_ms);
  // This caller's own Take, whose answer was lost or late. Nobody relies on it.
  if (words[2] == caller_) heartbeat.ttl = absl::ZeroDuration();
  return heartbeat;
}

absl::StatusOr<uint64_t> LockKeys::Take(uint64_t heartbeat_version) const {
  Batch batch = Batch().In(kProtectedDatabase);
  batch.Check(beat_, heartbeat_version)
      .Set(owner_, caller_)
      .Set(beat_, NewHeartbeat());
  return Write(batch, WriteOptions().timeout);
}

absl::Status LockKeys::Renew(uint64_t token) const {
  // Short enough to try again within the lease.
  const auto timeout = std::min<absl::Duration>(Lease::Period(options_.ttl),
                                                WriteOptions().timeout);
  Batch batch = Batch().In(kProtectedDatabase);
  batch.Check(owner_, token).Set(beat_, NewHeartbeat()).Publish(beat_, "");
  return Write(batch, timeout).status();
}

absl::Status LockKeys::Release(uint64_t token) const {
  // After a ttl, others need no release.
  const Duration timeout = std::min(options_.ttl, WriteOptions().timeout);
  Batch batch = Batch().In(kProtectedDatabase);
  batch.Check(owner_, token).Delete(owner_).Delete(beat_).Publish(beat_, "");
  return Write(batch, timeout).status();
}

absl::StatusOr<uint64_t> LockKeys::Write(const Batch& batch,
                                         absl::Duration timeout) const {
  const auto written =
      store_.Write(batch, {.ack = options_.ack, .timeout = timeout});
  if (!written.ok()) return written.status();
  return written->receipt.index;
}

}  // namespace vigil::recipes
