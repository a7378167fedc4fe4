#include "vigil/redis/replica/external_replica.h"

#include "absl/time/clock.h"
#include "engine/base/tuple.h"
#include "vigil/reason.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/loader.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

SourceOffset SourceOffset::In(Transaction& data) {
  const ExternalReplicaState state = GetExternalReplica(data);
  SourceOffset source_offset{state.phase};
  if (state.phase != kOff) internal::TupleReader(state.offset).Read(source_offset);
  return source_offset;
}

absl::Status SourceOffset::StoreIn(Transaction& data) const {
  ExternalReplicaState state{phase};
  if (phase != kOff) internal::TupleWriter(state.offset).Add(*this);
  return SetExternalReplica(data, state);
}

absl::StatusOr<SourceOffset> SourceOffset::Of(Node& node) {
  SourceOffset source_offset;
  const auto read = [&](Transaction& data) {
    source_offset = In(data);
    return absl::OkStatus();
  };
  const auto ran = Hooks(node).UpdateFromSource(read, {.read_only = true});
  if (!ran.ok()) return ran.status();
  return source_offset;
}

absl::Status CheckEmpty(Node& node, Transaction& data) {
  for (int i = Hooks(node).limits().databases; i-- > 0;) {
    if (data.KeyCount({i}) != 0)
      return absl::FailedPreconditionError(
          "this store has keys of its own, which a copy of Redis' data would replace; flush it "
          "first");
  }
  return absl::OkStatus();
}

absl::Status DeleteCopy(Transaction& data) {
  const absl::Status flushed = data.FlushAll().status();
  return flushed.ok() ? rdb::SetLibraries(data, {}) : flushed;
}

absl::Status ExternalReplica::Write(
    absl::FunctionRef<absl::Status(Transaction&, SourceOffset&)> body, Ack ack) {
  SourceOffset next;
  ++stamp_;
  const auto write = [&](Transaction& data) {
    next = SourceOffset::In(data);
    if (next != source_offset_)
      return absl::AbortedError("the store's source or master has changed");
    const absl::Status status = body(data, next);
    next.stamp = stamp_;
    return status.ok() ? next.StoreIn(data) : status;
  };
  while (!cancel_.stop_requested()) {
    const absl::Status status = Hooks(node_).UpdateFromSource(write, {.ack = ack}).status();
    if (status.ok()) source_offset_ = next;
    if (ReasonOf(status) != Reason::kBackPressure) return status;
    // Avoid a busy loop: some back-pressure limits refuse a write without waiting.
    absl::SleepFor(absl::Milliseconds(10));
  }
  return absl::CancelledError("cancelled");
}

absl::Status ExternalReplica::MoveTo(const SourceOffset& to) {
  return Write([&](Transaction&, SourceOffset& next) {
    next = to;
    return absl::OkStatus();
  });
}

absl::Status ExternalReplica::BeginLoading() {
  return Write([this](Transaction& data, SourceOffset& next) {
    if (next.phase == SourceOffset::kOff) {
      if (absl::Status s = CheckEmpty(node_, data); !s.ok()) return s;
    }
    next = {SourceOffset::kLoading, next.source};
    return DeleteCopy(data);
  });
}

absl::Status ExternalReplica::LoadRdb(std::FILE& file, ImportOptions options) {
  int64_t database = 0;
  bool from_redis_6 = false;
  options.ack = Ack::kMemory;
  rdb::LoadPlan plan{rdb::LimitsOf(node_), options};
  plan.keep_expired = true;  // Load expired keys too: a later command may extend their TTL.
  plan.transact = [this](Items<KeyName>, Transaction::Body body) {
    return Write([&](Transaction& data, SourceOffset&) { return body(data); });
  };
  // Take the selected database from the snapshot. If the source is itself a replica, it relays its
  // master's stream unchanged, without an initial SELECT.
  plan.on_auxiliary = [&](const std::string& name, const std::string& value) {
    if (name == "repl-stream-db") database = ParseInteger(value).value_or(0);
    if (name == "redis-ver") from_redis_6 = value.starts_with("6.");
  };
  std::rewind(&file);
  rdb::Input in(&file);
  const absl::Status loaded = rdb::Load(in, node_, plan).status();
  if (!loaded.ok() || options.dry_run) return loaded;
  SourceOffset next = source_offset_;
  next.database = static_cast<int>(database);
  next.from_redis_6 = from_redis_6;
  return MoveTo(next);
}

}  // namespace vigil::redis
