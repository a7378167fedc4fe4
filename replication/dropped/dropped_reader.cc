#include "replication/dropped/dropped_reader.h"

#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::replication {
namespace {

constexpr size_t kReadBytes = 1 << 20;

}  // namespace

DroppedReader::DroppedReader(DroppedSource source) : source_(std::move(source)) {
  if (source_.path.empty()) {
    if (source_.bytes != nullptr) rest_ = *source_.bytes;
  } else {
    file_ = OpenInputFile(source_.path);
  }
}

absl::Status DroppedReader::Named(const absl::Status& s) const {
  if (source_.path.empty()) return s;
  if (file_ != nullptr && std::ferror(file_.get()))
    return absl::UnavailableError(absl::StrCat(source_.path, ": read error"));
  // Any other error is data loss. That includes a file that ends in the middle of a record.
  return absl::DataLossError(absl::StrCat(source_.path, ": ", s.message()));
}

// Reads more of the file into the buffer. Returns false at the end of the file or on an error.
bool DroppedReader::Refill() {
  if (file_ == nullptr || std::ferror(file_.get())) return false;
  buffer_.erase(0, buffer_.size() - rest_.size());
  const size_t had = buffer_.size();
  buffer_.resize(had + kReadBytes);
  buffer_.resize(had + std::fread(buffer_.data() + had, 1, kReadBytes, file_.get()));
  rest_ = buffer_;
  return buffer_.size() > had;
}

absl::StatusOr<DroppedTail> DroppedReader::ReadHead() {
  if (!source_.path.empty() && file_ == nullptr)
    return absl::NotFoundError(absl::StrCat(source_.path, ": cannot be read"));
  absl::StatusOr<DroppedTail> tail = TakeDroppedTail(rest_);
  while (absl::IsOutOfRange(tail.status()) && Refill()) tail = TakeDroppedTail(rest_);
  if (!tail.ok()) return Named(tail.status());
  records_left_ = tail->records;
  return tail;
}

absl::StatusOr<std::optional<engine::EncodedRecord>> DroppedReader::Next() {
  if (records_left_ == 0) return std::nullopt;
  std::string_view after = rest_;
  absl::StatusOr<engine::RecordView> record = engine::DecodeRecord(after);
  while (absl::IsOutOfRange(record.status()) && Refill()) {
    after = rest_;
    record = engine::DecodeRecord(after);
  }
  if (!record.ok()) return Named(record.status());
  const std::string_view bytes = rest_.substr(0, rest_.size() - after.size());
  rest_ = after;
  --records_left_;
  return engine::EncodedRecord{*record, bytes};
}

}  // namespace vigil::replication
