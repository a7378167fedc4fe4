#include "replication/rpc/grpc_parts.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "engine/base/bytes.h"
#include "replication/rpc/wire.h"

namespace vigil::replication {
namespace {

using internal::AppendVarint;
using internal::TakeVarint;

// Returns the protobuf tag of a length-delimited field.
constexpr uint64_t TagOf(uint64_t field) { return field << 3 | 2; }

// The two protobuf tags that lead to the records: the tag of the message kind within FromMaster,
// and the tag of that message's `records` field.
struct RecordsTags {
  uint64_t kind, records;
  friend bool operator==(const RecordsTags&, const RecordsTags&) = default;
};
constexpr RecordsTags kOfRecords{TagOf(v1::FromMaster::kRecordsFieldNumber),
                                 TagOf(v1::Records::kRecordsFieldNumber)};
constexpr RecordsTags kOfEntries{TagOf(v1::FromMaster::kEntriesFieldNumber),
                                 TagOf(v1::Entries::kRecordsFieldNumber)};

// Returns the `records` field of `message`, or null if this kind of message has none.
std::string* RecordsIn(v1::FromMaster& message) {
  if (message.has_records()) return message.mutable_records()->mutable_records();
  if (message.has_entries()) return message.mutable_entries()->mutable_records();
  return nullptr;
}

// Encodes the tags and sizes that precede the records. `other_bytes` is the size of the fields
// after the records.
std::string HeadOf(RecordsTags tags, size_t record_bytes, size_t other_bytes) {
  std::string field, head;
  AppendVarint(tags.records, field);
  AppendVarint(record_bytes, field);
  AppendVarint(tags.kind, head);
  AppendVarint(field.size() + record_bytes + other_bytes, head);
  return head + field;
}

// Sends the concatenation of `pieces` as the parts of one message.
bool SendPieces(std::initializer_list<std::string_view> pieces, SendPart send) {
  size_t left = 0;
  for (const std::string_view piece : pieces) left += piece.size();
  for (const std::string_view piece : pieces) {
    for (size_t at = 0; at < piece.size(); at += kPartBytes) {
      v1::FromMaster part;
      part.mutable_part()->set_bytes(std::string(piece.substr(at, kPartBytes)));
      left -= part.part().bytes().size();
      part.mutable_part()->set_more(left > 0);
      if (!send(std::move(part))) return false;
    }
  }
  return true;
}

}  // namespace

bool SendInParts(Message message, SendPart send) {
  SharedBytes records;
  Records* const of_log = std::get_if<Records>(&message);
  if (of_log != nullptr && of_log->records.size() > kWholeBytesMax)
    std::swap(records, of_log->records);
  v1::FromMaster out;
  if (!ToProto(std::move(message), &out)) return false;
  if (records.empty()) {
    if (out.ByteSizeLong() <= kWholeBytesMax) return send(std::move(out));
    if (RecordsIn(out) == nullptr) return SendPieces({out.SerializeAsString()}, send);
    records = std::exchange(*RecordsIn(out), {});
  }
  const std::string others =
      out.has_records() ? out.records().SerializeAsString() : out.entries().SerializeAsString();
  const RecordsTags tags = out.has_records() ? kOfRecords : kOfEntries;
  return SendPieces({HeadOf(tags, records.size(), others.size()), records, others}, send);
}

absl::StatusOr<std::optional<v1::FromMaster>> PartCollector::Add(v1::FromMaster&& read) {
  if (!read.has_part()) {
    if (taken_ != 0) return absl::InvalidArgumentError("a message between parts of another");
    return std::move(read);
  }
  std::string_view bytes = read.part().bytes();
  if (bytes.size() > bytes_max_ - taken_)
    return absl::InvalidArgumentError("a message that is too large");
  if (std::exchange(taken_, taken_ + bytes.size()) == 0) TakeHead(bytes);
  const size_t of_records = std::min(bytes.size(), records_left_);
  records_left_ -= of_records;
  records_.append(bytes.substr(0, of_records));
  others_.append(bytes.substr(of_records));
  if (read.part().more()) return std::nullopt;

  taken_ = 0;
  v1::FromMaster whole;
  const bool parsed = whole.ParseFromString(std::exchange(others_, {}));
  if (!parsed || whole.has_part() || records_left_ != 0 ||
      (!records_.empty() && RecordsIn(whole) == nullptr))
    return absl::InvalidArgumentError("a malformed multi-part message");
  if (!records_.empty()) *RecordsIn(whole) = std::exchange(records_, {});
  return whole;
}

// Consumes the tags and sizes that precede the records. Does nothing unless the records are the
// first field, which protobuf does not guarantee.
void PartCollector::TakeHead(std::string_view& bytes) {
  std::string_view rest = bytes;
  RecordsTags tags{};
  uint64_t kind_bytes = 0, record_bytes = 0;
  if (!TakeVarint(rest, tags.kind) || !TakeVarint(rest, kind_bytes)) return;
  const size_t before_field = rest.size();
  if (!TakeVarint(rest, tags.records) || !TakeVarint(rest, record_bytes) ||
      (tags != kOfRecords && tags != kOfEntries) || record_bytes > bytes_max_)
    return;
  const size_t field_bytes = before_field - rest.size() + record_bytes;
  if (field_bytes > kind_bytes) return;
  AppendVarint(tags.kind, others_);
  AppendVarint(kind_bytes - field_bytes, others_);
  records_.reserve(record_bytes);
  records_left_ = record_bytes;
  bytes = rest;
}

}  // namespace vigil::replication
