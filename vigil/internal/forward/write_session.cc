#include "vigil/internal/forward/write_session.h"

#include "engine/base/coding.h"
#include "engine/base/reason.h"

namespace vigil {
namespace {

constexpr char kFormat = 1;

enum Flags : uint8_t { kKept = 1, kUnchanged = 2, kDoneAgain = 4, kPopped = 8 };

// The error of a write is stored as one integer. The status code takes this many low bits, and
// Vigil's more detailed error code (Reason) takes the bits above them.
constexpr int kReasonShift = 5;

bool TakeSequences(std::string_view& bytes, std::vector<uint64_t>& sequences) {
  uint64_t count = 0;
  if (!engine::TakeVarint(bytes, count) || count == 0 || count > SessionEntry::kDoneAgainMax) {
    return false;
  }
  sequences.resize(count);
  for (uint64_t& sequence : sequences) {
    if (!engine::TakeVarint(bytes, sequence)) return false;
  }
  return true;
}

}  // namespace

std::string SessionKey(const SessionId& session, uint32_t slot) {
  std::string key = "once/";
  engine::AppendFixed64(session.high, key);
  engine::AppendFixed64(session.low, key);
  char slot_bytes[2];
  engine::StoreLittleEndian<2>(slot, slot_bytes);
  key.append(slot_bytes, sizeof slot_bytes);
  return key;
}

std::string EncodeSessionEntry(const SessionEntry& entry) {
  const bool kept = entry.kept && (entry.popped || entry.outcome.size() <= kOutcomeBytesMax);
  std::string out(1, kFormat);
  out.push_back(static_cast<char>((kept ? kKept : 0) | (entry.popped ? kPopped : 0) |
                                  (entry.changed ? 0 : kUnchanged) |
                                  (entry.done_again.empty() ? 0 : kDoneAgain)));
  engine::AppendVarint(entry.sequence, out);
  if (!entry.done_again.empty()) engine::AppendVarint(entry.done_again.size(), out);
  for (const uint64_t sequence : entry.done_again) engine::AppendVarint(sequence, out);
  engine::AppendVarint(static_cast<uint64_t>(entry.result_status.code()) |
                           static_cast<uint64_t>(engine::ReasonIn(entry.result_status))
                               << kReasonShift,
                       out);
  if (!entry.result_status.ok()) {
    out.append(entry.result_status.message().data(), entry.result_status.message().size());
  } else if (kept) {
    out.append(entry.outcome);
  }
  return out;
}

absl::StatusOr<SessionEntry> DecodeSessionEntry(std::string_view bytes) {
  SessionEntry entry;
  uint64_t code = 0;
  if (bytes.size() < 2 || bytes[0] != kFormat ||
      (bytes[1] & ~(kKept | kUnchanged | kDoneAgain | kPopped)) != 0) {
    return absl::DataLossError("not an entry of a session");
  }
  entry.kept = (bytes[1] & kKept) != 0;
  entry.changed = (bytes[1] & kUnchanged) == 0;
  entry.popped = (bytes[1] & kPopped) != 0;
  const bool has_done_again = (bytes[1] & kDoneAgain) != 0;
  bytes.remove_prefix(2);
  if (!engine::TakeVarint(bytes, entry.sequence) ||
      (has_done_again && !TakeSequences(bytes, entry.done_again)) ||
      !engine::TakeVarint(bytes, code)) {
    return absl::DataLossError("not an entry of a session");
  }
  const uint64_t reason = code >> kReasonShift;
  code -= reason << kReasonShift;
  if (code > static_cast<uint64_t>(absl::StatusCode::kUnauthenticated) ||
      (code == 0 && reason != 0)) {
    return absl::DataLossError("not an entry of a session");
  }
  if (code == 0) {
    entry.outcome = std::string(bytes);
  } else {
    entry.result_status =
        engine::WithReason(engine::ToReason(reason),
                           absl::Status(static_cast<absl::StatusCode>(code), std::string(bytes)));
  }
  return entry;
}

}  // namespace vigil
