#include "engine/rocksdb/staged_state.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/record/hash.h"
#include "engine/record/record.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "rocksdb/sst_file_writer.h"

namespace vigil::engine {
namespace {

constexpr char kPrefix[] = "staged-";
// A table is as large as RocksDB would make it from its memory, or at least this
// part of it.
constexpr size_t kSmallestPart = 32;

size_t BytesOf(absl::Span<const StateRow> rows) {
  size_t bytes = 0;
  for (const StateRow& row : rows) bytes += row.key.size() + row.record.size();
  return bytes;
}

}  // namespace

absl::Status StagedState::Add(std::string entries) {
  bytes_ += entries.size();
  // The rows of small entries take more memory than the entries.
  for (std::string_view rest = entries; !rest.empty();) {
    const auto entry = DecodeRecord(rest);
    if (!entry.ok()) return entry.status();
    bytes_ += sizeof(StateRow) + schema::kStateKeyHeadBytes + entry->key.size();
  }
  runs_.push_back(std::move(entries));
  return bytes_ < options_.write_buffer_size ? absl::OkStatus()
                                             : BeginWriting();
}

absl::Status StagedState::Flush() {
  absl::Status s = BeginWriting();
  return s.ok() ? AwaitWritten() : s;
}

absl::Status StagedState::BeginWriting() {
  if (absl::Status s = AwaitWritten(); !s.ok()) return s;
  writing_bytes_ = std::exchange(bytes_, 0);
  thread_ = Thread("vigil-stage", [this, runs = std::exchange(runs_, {})] {
    written_ = Write(runs);
  });
  return absl::OkStatus();
}

absl::Status StagedState::AwaitWritten() {
  thread_.Join();
  writing_bytes_ = 0;
  return written_;
}

absl::StatusOr<std::vector<StateRow>> StagedState::RowsOf(
    const std::vector<std::string>& runs) const {
  std::vector<StateRow> rows;
  for (const std::string& run : runs) {
    const auto decoded = DecodeRecords(run);
    if (!decoded.ok()) return decoded.status();
    for (const auto& [entry, bytes] : *decoded) {
      const uint64_t hash = HashKey(entry.database, entry.key, hash_seed_);
      rows.push_back(
          StateRowOf(generation_, hash, entry.database, entry.key, bytes));
    }
  }
  SortRows(rows);
  return rows;
}

absl::Status StagedState::Write(const std::vector<std::string>& runs) {
  const auto sorted = RowsOf(runs);
  if (!sorted.ok()) return sorted.status();
  const std::vector<StateRow>& rows = *sorted;
  rocksdb::WriteBatch batch;
  for (auto row = rows.begin(); row != rows.end();) {
    const auto next = covered_.upper_bound(row->key);
    if (next != covered_.begin() && row->key <= std::prev(next)->second) {
      PutRow(db_, *row++, batch);
      continue;
    }
    const auto end = std::find_if(row, rows.end(), [&](const StateRow& other) {
      return next != covered_.end() && other.key >= next->first;
    });
    const absl::Span<const StateRow> range(&*row,
                                           static_cast<size_t>(end - row));
    if (BytesOf(range) < options_.write_buffer_size / kSmallestPart) {
      for (const StateRow& each : range) PutRow(db_, each, batch);
    } else if (absl::Status s = WriteTable(range); !s.ok()) {
      return s;
    }
    covered_.emplace_hint(next, range.front().key, range.back().key);
    row = end;
  }
  return batch.Count() == 0 ? absl::OkStatus()
                            : writer_.Write(batch, /*sync=*/false);
}

absl::Status StagedState::WriteTable(absl::Span<const StateRow> rows) {
  if (absl::Status failed = writer_.failure(); !failed.ok()) return failed;
  const std::string path =
      absl::StrCat(dir_, "/", kPrefix, generation_, "-", ++tables_, ".sst");
  rocksdb::EnvOptions writing(options_);
  writing.use_direct_writes = true;  // it is not read before a restart
  rocksdb::SstFileWriter table(writing, options_,
                               /*column_family=*/nullptr,
                               /*invalidate_page_cache=*/false);
  rocksdb::Status s = table.Open(path);
  for (const StateRow& row : rows) {
    if (!s.ok()) break;
    s = table.Put(row.key, row.record);
  }
  if (s.ok()) s = table.Finish();
  if (s.ok()) {
    rocksdb::IngestExternalFileOptions how;
    how.move_files = true;
    how.snapshot_consistency = false;
    // Both would need a sequence number.
    how.allow_global_seqno = false;
    how.allow_blocking_flush = false;
    s = db_->IngestExternalFile(db_.state(), {path}, how);
  }
  std::error_code ignored;
  if (!s.ok()) std::filesystem::remove(path, ignored);
  return writer_.Keep(s);
}

absl::Status StagedState::RemoveLeftovers(const std::string& dir) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    std::error_code error;
    if (name.starts_with(kPrefix))
      std::filesystem::remove(std::filesystem::path(dir) / name, error);
    if (error) return absl::InternalError(error.message());
  }
  return absl::OkStatus();
}

}  // namespace vigil::engine
