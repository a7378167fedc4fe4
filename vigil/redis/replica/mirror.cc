#include "vigil/redis/replica/mirror.h"

#include <string_view>

#include "absl/time/clock.h"
#include "vigil/internal/tuple.h"
#include "vigil/reason.h"
#include "vigil/redis/rdb/loader.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

Bookmark Bookmark::In(Transaction& data) {
  const MirrorState state = GetMirror(data);
  Bookmark bookmark{state.phase};
  std::string_view position = state.position;
  if (state.phase != kOff) internal::Unpack(position, bookmark);
  return bookmark;
}

absl::Status Bookmark::StoreIn(Transaction& data) const {
  MirrorState state{phase};
  if (phase != kOff) internal::Pack(state.position, *this);
  return SetMirror(data, state);
}

absl::StatusOr<Bookmark> Bookmark::Of(Node& node) {
  Bookmark bookmark;
  const auto read = [&](Transaction& data) {
    bookmark = In(data);
    return absl::OkStatus();
  };
  const auto ran = Hooks(node).UpdateMirror(read, {.read_only = true});
  if (!ran.ok()) return ran.status();
  return bookmark;
}

absl::Status CheckEmpty(Node& node, Transaction& data) {
  for (int i = node.admin().GetOptions().databases; i-- > 0;) {
    if (data.KeyCount({i}) != 0)
      return absl::FailedPreconditionError(
          "this store has keys of its own, which a copy of Redis' data would "
          "replace; flush it first");
  }
  return absl::OkStatus();
}

absl::Status Mirror::Write(
    absl::FunctionRef<absl::Status(Transaction&, Bookmark&)> body, Ack ack) {
  Bookmark next;
  ++stamp_;
  const auto write = [&](Transaction& data) {
    next = Bookmark::In(data);
    if (next != bookmark_)
      return absl::AbortedError("the store's source or master has changed");
    const absl::Status status = body(data, next);
    next.stamp = stamp_;
    return status.ok() ? next.StoreIn(data) : status;
  };
  while (!cancel_.stop_requested()) {
    const absl::Status status =
        Hooks(node_).UpdateMirror(write, {.ack = ack}).status();
    if (status.ok()) bookmark_ = next;
    if (ReasonOf(status) != Reason::kBackPressure) return status;
    absl::SleepFor(
        absl::Milliseconds(10));  // some bounds refuse without waiting
  }
  return absl::CancelledError("cancelled");
}

absl::Status Mirror::MoveTo(const Bookmark& to) {
  return Write([&](Transaction&, Bookmark& next) {
    next = to;
    return absl::OkStatus();
  });
}

absl::Status Mirror::BeginLoading() {
  return Write([this](Transaction& data, Bookmark& next) {
    if (next.phase == Bookmark::kOff) {
      if (absl::Status s = CheckEmpty(node_, data); !s.ok()) return s;
    }
    next = {Bookmark::kLoading, next.source};
    return data.FlushAll().status();
  });
}

absl::Status Mirror::LoadRdb(std::FILE& file, ImportOptions options) {
  int64_t database = 0;
  bool from_redis_6 = false;
  options.ack = Ack::kMemory;
  rdb::LoadPlan plan{rdb::LimitsOf(node_.admin().GetOptions()), options};
  plan.keep_expired = true;  // a later command may still prolong such a key
  plan.transact = [this](Items<KeyName>, Transaction::Body body) {
    return Write([&](Transaction& data, Bookmark&) { return body(data); });
  };
  // A replica passes its master's stream on as it is, without a first SELECT.
  plan.on_auxiliary = [&](const std::string& name, const std::string& value) {
    if (name == "repl-stream-db") database = ParseInteger(value).value_or(0);
    if (name == "redis-ver") from_redis_6 = value.starts_with("6.");
  };
  std::rewind(&file);
  rdb::FileSource source(&file);
  const absl::Status loaded = rdb::Load(source, node_, plan).status();
  if (!loaded.ok() || options.dry_run) return loaded;
  Bookmark next = bookmark_;
  next.database = static_cast<int>(database);
  next.from_redis_6 = from_redis_6;
  return MoveTo(next);
}

}  // namespace vigil::redis
