#include "replication/dropped/dropped_tail.h"

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/record.h"
#include "replication/protocol/text.h"

namespace vigil::replication {
namespace {

constexpr std::string_view kTailFormat = "vigil-dropped 1\n";

constexpr std::pair<const char*, uint64_t DroppedTail::*> kTailNumbers[] = {
    {"first", &DroppedTail::first},
    {"last", &DroppedTail::last},
    {"records", &DroppedTail::records},
    {"unread", &DroppedTail::unread},
    {"durable", &DroppedTail::durable}};

// Parses one header line into `tail` or `history`. Returns false if the line is unknown or
// malformed.
bool ReadLine(const std::vector<std::string>& words, DroppedTail& tail,
              std::vector<History::Entry>& history) {
  const std::string& word = words[0];
  if (word == "epoch" && words.size() == 3) {
    const auto epoch = ParseEpoch(words[1]);
    const auto first = ParseNumber(words[2]);
    if (epoch && first) history.push_back({*epoch, *first});
    return epoch && first;
  }
  if (words.size() != 2) return false;
  if (word == "databases") {
    const std::string_view hex = words[1];
    tail.databases.clear();
    for (size_t at = 0; at < hex.size(); at += 2) {
      const auto byte = ParseHex(hex.substr(at, 2));
      if (!byte) return false;
      tail.databases.push_back(static_cast<char>(*byte));
    }
    return hex.size() % 2 == 0;
  }
  const auto number = ParseNumber(words[1]);
  for (const auto& [name, member] : kTailNumbers) {
    if (!number || word != name) continue;
    tail.*member = *number;
    return true;
  }
  return false;
}

}  // namespace

bool IsWrite(const engine::RecordView& effect) {
  if (effect.type == engine::RecordType::kElement) return true;
  if (!engine::ChangesKey(effect) || engine::IsOfATree(effect)) return false;
  if (effect.database != engine::kOwnDatabase) return effect.database != engine::kCacheDatabase;
  const std::optional<uint8_t> flushed = engine::FlushedBy(effect.key);
  return effect.key == engine::kMapKey || (flushed && *flushed != engine::kCacheDatabase);
}

std::string EncodeDroppedTail(const DroppedTail& tail) {
  std::string text(kTailFormat);
  for (const auto& [word, member] : kTailNumbers)
    absl::StrAppend(&text, word, " ", tail.*member, "\n");
  if (!tail.databases.empty()) {
    absl::StrAppend(&text, "databases ", absl::BytesToHexString(tail.databases), "\n");
  }
  for (const History::Entry& entry : tail.history.entries()) {
    absl::StrAppend(&text, "epoch ", ToString(entry.epoch), " ", entry.first_index, "\n");
  }
  std::string head;
  engine::EncodeRecord(
      {.type = engine::RecordType::kConfiguration, .index = tail.first, .value = text}, head);
  return head;
}

absl::StatusOr<DroppedTail> TakeDroppedTail(std::string_view& bytes) {
  std::string_view rest = bytes;
  const auto head = engine::DecodeRecord(rest);
  if (!head.ok()) return head.status();
  if (head->type != engine::RecordType::kConfiguration || !head->value.starts_with(kTailFormat)) {
    return absl::DataLossError("not a file of dropped writes");
  }
  DroppedTail tail;
  std::vector<History::Entry> history;
  for (const auto& words : SplitLines(head->value.substr(kTailFormat.size()))) {
    if (!ReadLine(words, tail, history)) {
      return absl::DataLossError(absl::StrCat("dropped writes: bad line '", words[0], "'"));
    }
  }
  tail.history = History(std::move(history));
  if (tail.first == 0 || tail.first != head->index || tail.last < tail.first)
    return absl::DataLossError("dropped writes: their range is impossible");
  bytes = rest;
  return tail;
}

}  // namespace vigil::replication
