#include "vigil/dropped_writes.h"

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "engine/base/limit.h"
#include "engine/record/databases.h"
#include "engine/record/record.h"
#include "replication/dropped/dropped_reader.h"
#include "vigil/config/absolute_paths.h"
#include "vigil/forward/write_session.h"
#include "vigil/tasks/blocking_task.h"
#include "vigil/tasks/callback_gate.h"
#include "vigil/watch/change_cursor.h"
#include "vigil/watch/dropped_feed.h"

namespace vigil {
namespace {

using engine::RecordView;
using replication::DroppedReader;
using replication::DroppedSource;
using replication::DroppedTail;
DroppedWrite::Kind KindOf(const RecordView& effect) {
  if (effect.database == engine::kOwnDatabase)
    return engine::FlushedBy(effect.key) ? DroppedWrite::Kind::kFlushed
                                         : DroppedWrite::Kind::kSwapped;
  if (effect.type == engine::RecordType::kSet) return DroppedWrite::Kind::kSet;
  switch (effect.cause) {
    case engine::Cause::kCommand:
      return DroppedWrite::Kind::kDeleted;
    case engine::Cause::kExpired:
      return DroppedWrite::Kind::kExpired;
    case engine::Cause::kEvicted:
      return DroppedWrite::Kind::kEvicted;
  }
  return DroppedWrite::Kind::kDeleted;
}

DroppedWrite ToDroppedWrite(const RecordView& effect, const DroppedTail& tail,
                            const engine::DatabaseNumbers& numbers) {
  DroppedWrite write{
      .kind = KindOf(effect),
      .position = ToLogPosition(tail.history.PositionAt(effect.index)),
      .reached = effect.index <= tail.durable ? Ack::kDisk : Ack::kMemory};
  if (write.kind == DroppedWrite::Kind::kFlushed) {
    write.database = numbers.Logical(*engine::FlushedBy(effect.key));
  } else if (write.kind != DroppedWrite::Kind::kSwapped) {
    write.database = numbers.Logical(effect.database);
    write.key = effect.key;
    write.value = effect.value;
    if (effect.expires_at != WallTime{})
      write.expires_at = absl::FromUnixMillis(effect.expires_at.ms);
  }
  return write;
}

// Only forwarded writes have a dedup entry (write_session.h).
bool IsDedupEntry(const RecordView& effect) {
  return effect.database == engine::kOwnDatabase &&
         effect.type == engine::RecordType::kSet &&
         !replication::IsWrite(effect);
}

// The writes of one tail, in their order.
class WriteReader {
 public:
  explicit WriteReader(const DroppedSource& source) : reader_(source) {}

  // Call this first, once. Returns the number of records that cannot be
  // reported.
  absl::StatusOr<uint64_t> Begin() {
    absl::StatusOr<DroppedTail> tail = reader_.ReadHead();
    if (!tail.ok()) return tail.status();
    tail_ = *std::move(tail);
    numbers_.emplace(tail_.databases);
    return tail_.unread;
  }

  // Whether there is another write, which Take() then returns.
  absl::StatusOr<bool> HasNext() {
    while (read_.empty()) {
      const auto next = reader_.Next();
      if (!next.ok()) return next.status();
      if (!next->has_value()) return false;
      bool forwarded = false;
      ForEachEffect((*next)->record, [&](const RecordView& effect) {
        forwarded = forwarded || IsDedupEntry(effect);
        if (replication::IsWrite(effect))
          read_.push_back(ToDroppedWrite(effect, tail_, *numbers_));
      });
      for (DroppedWrite& write : read_) write.forwarded = forwarded;
    }
    return true;
  }
  DroppedWrite Take() {
    DroppedWrite write = std::move(read_.front());
    read_.pop_front();
    return write;
  }

 private:
  DroppedReader reader_;
  DroppedTail tail_;
  std::optional<engine::DatabaseNumbers> numbers_;
  std::deque<DroppedWrite> read_;  // of the last record
};

// Delivers one report, one piece in each task, so that other tasks get their
// turn and the node can end in between.
class Delivery : public std::enable_shared_from_this<Delivery> {
 public:
  Delivery(Executor& executor, DroppedListener listener,
           replication::DroppedReport report)
      : executor_(executor),
        listener_(std::move(listener)),
        report_(std::move(report)),
        writes_(report_.source) {}

  void Begin() {
    const absl::StatusOr<uint64_t> unread = writes_.Begin();
    error_ = unread.status();
    Deliver(unread.value_or(0));
  }

 private:
  void Deliver(uint64_t unread) {
    DroppedWrites piece{.file = report_.source.path, .unread_records = unread};
    size_t bytes = 0;
    while (piece.writes.size() < kDroppedWritesMax &&
           bytes < kDroppedBytesMax && HasNext()) {
      const DroppedWrite& write = piece.writes.emplace_back(writes_.Take());
      bytes += write.key.size() + write.value.size();
    }
    piece.more = HasNext();
    piece.error = error_;
    if (!piece.writes.empty() || unread > 0 || !error_.ok()) listener_(piece);
    if (piece.more) {
      executor_.Post([self = shared_from_this()] { self->Deliver(0); });
    } else if (error_.ok() || absl::IsDataLoss(error_)) {
      report_.mark_delivered();  // the next start would find the same damage
    }
  }
  bool HasNext() {
    if (!error_.ok()) return false;
    const absl::StatusOr<bool> more = writes_.HasNext();
    error_ = more.status();
    return more.value_or(false);
  }

  Executor& executor_;
  const DroppedListener listener_;
  const replication::DroppedReport report_;
  WriteReader writes_;
  absl::Status error_;  // of writes_
};

absl::Status VisitAll(const std::string& file,
                      const std::function<void(const DroppedWrite&)>& visit,
                      const Limit& limit) {
  WriteReader writes({.path = file, .bytes = nullptr});
  if (const auto begun = writes.Begin(); !begun.ok()) return begun.status();
  for (;;) {
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    const absl::StatusOr<bool> more = writes.HasNext();
    if (!more.ok()) return more.status();
    if (!*more) return absl::OkStatus();
    visit(writes.Take());
  }
}

}  // namespace

absl::Status ReadDroppedWrites(
    const std::string& file,
    const std::function<void(const DroppedWrite&)>& visit,
    const WorkOptions& options) {
  const auto gate = std::make_shared<CallbackGate>();
  // By reference: the thread may end after this call, and must not keep alive
  // what `visit` holds.
  const auto guarded = CallbackGate::Guard(
      gate, std::function<void(const DroppedWrite&)>(std::cref(visit)));
  const auto blocking = BlockingTask::Begin(
      "vigil-dropped", "the reading of the dropped writes",
      Limit::In(options.timeout, options.cancel),
      [path = AbsolutePath(file), guarded](const Limit& limit) {
        return VisitAll(path, guarded, limit);
      });
  absl::Status read = blocking->Await();
  gate->Close();
  return read;
}

bool IsDoneAgain(const engine::Engine& engine, const RecordView& record) {
  bool again = false;
  ForEachEffect(record, [&](const RecordView& effect) {
    if (!IsDedupEntry(effect)) return;
    const auto dropped = DecodeSessionEntry(effect.value);
    const auto stored = engine.ReadDedupEntry(effect.key);
    if (!dropped.ok() || !stored) return;
    const auto present = DecodeSessionEntry(*stored);
    again = again || (present.ok() && present->Decided(dropped->sequence));
  });
  return again;
}

std::function<void(const replication::DroppedReport&)> MakeDroppedFeed(
    Executor& executor, DroppedListener listener) {
  if (!listener) return {};
  return [&executor, listener = std::move(listener)](
             const replication::DroppedReport& report) {
    const auto delivery =
        std::make_shared<Delivery>(executor, listener, report);
    executor.Post([delivery] { delivery->Begin(); });
  };
}

}  // namespace vigil
