#include "vigil/dropped_writes.h"

#include <algorithm>
#include <deque>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/limit.h"
#include "engine/record/cache_marks.h"
#include "engine/record/databases.h"
#include "engine/record/patch.h"
#include "engine/record/record.h"
#include "replication/dropped/dropped_files.h"
#include "replication/dropped/dropped_reader.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/change_cursor.h"
#include "vigil/internal/watch/change_reader.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/internal/watch/reporter.h"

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
  if (effect.type == engine::RecordType::kPatch) return DroppedWrite::Kind::kPatched;
  if (effect.type == engine::RecordType::kElement) return DroppedWrite::Kind::kElement;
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
  DroppedWrite write{.kind = KindOf(effect),
                     .position = ToLogPosition(tail.history.PositionAt(effect.index)),
                     .reached = effect.index <= tail.durable ? Ack::kDisk : Ack::kMemory};
  if (write.kind == DroppedWrite::Kind::kFlushed) {
    write.database = numbers.Logical(*engine::FlushedBy(effect.key));
  } else if (write.kind != DroppedWrite::Kind::kSwapped) {
    write.database = numbers.Logical(effect.database);
    write.key = effect.key;
    if (write.kind == DroppedWrite::Kind::kSet) write.value = effect.value;
    if (write.kind == DroppedWrite::Kind::kElement)
      DecodeElement(effect.value_type, effect.value, /*with_value=*/true, write);
    write.expires_at = ToTime(effect.expires_at);
  }
  return write;
}

size_t SizeOf(const DroppedWrite& write) {
  size_t bytes = write.key.size() + write.value.size() + write.element.name.size();
  for (const auto& [field, value] : write.element.fields) bytes += field.size() + value.size();
  return bytes;
}

// Returns true if `effect` stores the entry by which a master detects a resent write
// (write_session.h). Only forwarded writes have such an entry.
bool IsDedupEntry(const RecordView& effect) {
  return effect.database == engine::kOwnDatabase && effect.type == engine::RecordType::kSet &&
         !engine::ConcernsDatabases(effect.key) && !effect.key.starts_with(engine::kMarkPrefix) &&
         !effect.key.starts_with(engine::kExternalReplicaKey);
}

// Reads, in log order, the writes of one log tail that a failover has discarded. Stops at the first
// error.
class WriteReader {
 public:
  explicit WriteReader(const DroppedSource& source) : reader_(source) {
    absl::StatusOr<DroppedTail> head = reader_.ReadHead();
    error_ = head.status();
    if (head.ok()) tail_ = *std::move(head);
    numbers_.Set(tail_.databases);
  }

  // Returns the number of dropped records that cannot be reported.
  uint64_t unread() const { return tail_.unread; }
  const absl::Status& error() const { return error_; }

  // Returns true if there is another write for Take() to return.
  bool HasNext() {
    while (read_.empty()) {
      if (!error_.ok()) return false;
      const auto next = reader_.Next();
      error_ = next.status();
      if (!next.ok() || !next->has_value()) return false;
      bool forwarded = false;
      ForEachEffect((*next)->record, [&](const RecordView& effect) {
        forwarded = forwarded || IsDedupEntry(effect);
        if (replication::IsWrite(effect)) Add(effect);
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
  void Add(const RecordView& effect) {
    DroppedWrite write = ToDroppedWrite(effect, tail_, numbers_);
    if (write.kind != DroppedWrite::Kind::kPatched) return read_.push_back(std::move(write));
    engine::Patch(effect.value).ForEachChange([&](const engine::Patch::Edit& edit) {
      write.offset = edit.offset;
      write.value = edit.bytes;
      read_.push_back(write);
    });
  }

  DroppedReader reader_;
  DroppedTail tail_;
  engine::DatabaseNumbers numbers_;
  absl::Status error_;
  std::deque<DroppedWrite> read_;  // The writes of the current record that were not taken yet.
};

// Passes the writes of one DroppedReport to the application's listener. Each chunk of writes is a
// separate task, so that other tasks can run and the node can close between two chunks.
class Delivery : public std::enable_shared_from_this<Delivery> {
 public:
  Delivery(Executor& executor, DroppedListener listener, replication::DroppedReport report)
      : executor_(executor),
        listener_(std::move(listener)),
        report_(std::move(report)),
        writes_(report_.source) {}

  void Begin() { Deliver(writes_.unread()); }

 private:
  void Deliver(uint64_t unread) {
    DroppedWrites chunk{.file = report_.source.path, .unread_records = unread};
    size_t bytes = 0;
    while (chunk.writes.size() < kDroppedWritesMax && bytes < kDroppedBytesMax &&
           writes_.HasNext()) {
      const DroppedWrite& write = chunk.writes.emplace_back(writes_.Take());
      bytes += SizeOf(write);
    }
    chunk.more = writes_.HasNext();
    chunk.error = writes_.error();
    if (!chunk.writes.empty() || unread > 0 || !chunk.error.ok()) {
      threw_ |= !executor_.exceptions().Run("on_dropped_writes", [&] { listener_(chunk); });
    }
    if (chunk.more) {
      executor_.Post([self = shared_from_this()] { self->Deliver(0); });
    } else if (!threw_ && (chunk.error.ok() || absl::IsDataLoss(chunk.error))) {
      // Mark the report as delivered even if its file is damaged, because a retry at the node's
      // next start would find the same damage.
      report_.mark_delivered();
    }
  }

  Executor& executor_;
  const DroppedListener listener_;
  const replication::DroppedReport report_;
  WriteReader writes_;
  // True if the listener threw, so that the application may have missed writes.
  bool threw_ = false;
};

absl::Status VisitAll(WriteReader& writes, const std::function<void(const DroppedWrite&)>& visit,
                      const Limit& limit) {
  const ExceptionBarrier exceptions = ExceptionsWithoutNode();
  while (writes.error().ok()) {
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    if (!writes.HasNext()) break;
    if (!exceptions.Run("ReadDroppedWrites", [&] { visit(writes.Take()); }))
      return absl::UnknownError("`visit` threw an exception");
  }
  return writes.error();
}

DroppedFile CountWritesIn(const std::string& path, const Limit& limit) {
  WriteReader writes({.path = path, .bytes = nullptr});
  DroppedFile file{.path = path, .unread_records = writes.unread()};
  const auto count = [&](const DroppedWrite& write) {
    ++file.writes;
    file.bytes += SizeOf(write);
  };
  file.error = VisitAll(writes, count, limit);
  return file;
}

absl::Status ListFilesIn(const std::string& dir, const Limit& limit,
                         std::vector<DroppedFile>& files) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(dir, error), end; !error && it != end;
       it.increment(error)) {
    // List only the files whose writes are lost for good. A failover may still bring back the
    // others.
    if (it->path().extension() != replication::kSettledExtension) continue;
    files.push_back(CountWritesIn(it->path().string(), limit));
    if (absl::Status s = limit.Check(); !s.ok()) return s;
  }
  std::ranges::sort(files, {}, &DroppedFile::path);
  if (!error || error == std::errc::no_such_file_or_directory) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(dir, " cannot be read: ", error.message()));
}

}  // namespace

absl::Status ReadDroppedWrites(const std::string& file,
                               const std::function<void(const DroppedWrite&)>& visit,
                               const TaskOptions& options) {
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  const auto gate = std::make_shared<CallbackGate>();
  // `visit` is held by reference, because the thread may outlive this call and must not keep the
  // captures of `visit` alive.
  const auto guarded =
      CallbackGate::Guard(gate, std::function<void(const DroppedWrite&)>(std::cref(visit)));
  const auto blocking =
      BlockingTask::Begin("vigil-dropped", "the reading of the dropped writes",
                          Limit::In(options.timeout, options.cancel),
                          [path = AbsolutePath(file), guarded](const Limit& limit) {
                            WriteReader writes({.path = path, .bytes = nullptr});
                            return VisitAll(writes, guarded, limit);
                          });
  absl::Status read = blocking->Await();
  gate->Close();
  return read;
}

absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(const std::string& data_dir,
                                                          const TaskOptions& options) {
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  const auto files = std::make_shared<std::vector<DroppedFile>>();
  if (data_dir.empty()) return *files;
  const auto blocking =
      BlockingTask::Begin("vigil-dropped", "the listing of the dropped writes",
                          Limit::In(options.timeout, options.cancel),
                          [dir = replication::DroppedDirIn(AbsolutePath(data_dir)),
                           files](const Limit& limit) { return ListFilesIn(dir, limit, *files); });
  if (absl::Status listed = blocking->Await(); !listed.ok()) return listed;
  return std::move(*files);
}

bool WasReexecuted(const engine::Engine& engine, const RecordView& record) {
  bool again = false;
  ForEachEffect(record, [&](const RecordView& effect) {
    if (!IsDedupEntry(effect)) return;
    const auto dropped = DecodeSessionEntry(effect.value);
    const auto stored = engine.ReadDedupEntry(effect.key);
    if (!dropped.ok() || !stored) return;
    const auto present = DecodeSessionEntry(stored->value);
    again = again || (present.ok() && present->Decided(dropped->sequence));
  });
  return again;
}

std::function<void(const replication::DroppedReport&)> MakeDroppedFeed(Executor& executor,
                                                                       DroppedListener listener) {
  if (!listener) return {};
  return [&executor, listener = std::move(listener)](const replication::DroppedReport& report) {
    // Create the Delivery inside the task, because its constructor reads from the disk.
    executor.Post([&executor, listener, report] {
      std::make_shared<Delivery>(executor, listener, report)->Begin();
    });
  };
}

}  // namespace vigil
