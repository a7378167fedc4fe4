#include "tests/simulation/checks/log_tree.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/record/cache_marks.h"
#include "engine/record/patch.h"
#include "tests/support/collections/log_mirror.h"

namespace vigil::simulation {
namespace {

constexpr size_t kReadBytes = 1 << 20;
// What a master remembers of forwarded writes (engine/draft/dedup_entry.h) stands beside the keys
// of the application, none of which begins like this.
constexpr char kDedupPrefix = '\xff';

void Apply(const engine::RecordView& record, Content& content) {
  engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
    if (effect.database != 0 && effect.database != engine::kOwnDatabase) return;
    std::string key(effect.key);
    if (effect.database != 0) key.insert(key.begin(), kDedupPrefix);
    if (effect.type == engine::RecordType::kDelete) {
      content.erase(key);
    } else if (engine::ChangesKey(effect)) {
      ApplyEffect(effect, content[key]);
    }
  });
}

std::string Text(const Value& value) {
  return absl::StrCat("'", value.value, "' of ", value.version);
}

}  // namespace

void ApplyEffect(const engine::RecordView& effect, Value& value) {
  if (effect.type == engine::RecordType::kPatch) {
    engine::Patch(effect.value).ApplyTo(value.value);
    value = {value.value, effect.index, effect.expires_at.ms};
  } else if (effect.type == engine::RecordType::kSet) {
    value = {std::string(effect.value), effect.index, effect.expires_at.ms};
  } else {
    value = {};
  }
}

bool IsOfCache(const engine::RecordView& effect) {
  return effect.database == engine::kCacheDatabase ||
         (effect.database == engine::kOwnDatabase && effect.key.starts_with(engine::kMarkPrefix));
}

std::optional<size_t> LogTree::IndexOf(const Lineage& lineage, const Position& at) const {
  const auto found = index_.find({lineage, at});
  if (found == index_.end()) return std::nullopt;
  return found->second;
}

void LogTree::Add(const Position& at, size_t before, const engine::EncodedRecord& encoded) {
  Record record{at, before, std::string(encoded.bytes)};
  if (encoded.record.type == engine::RecordType::kConfiguration) {
    record.configuration = std::make_shared<replication::Configuration>(
        *replication::DecodeConfiguration(encoded.record.value));
  } else if (before != kNone) {
    record.configuration = records_[before].configuration;
  }
  records_.push_back(std::move(record));
}

const replication::Configuration* LogTree::LastConfiguration(const Branch& branch) const {
  const auto last = IndexOf(branch.lineage, branch.history.PositionAt(branch.last));
  return last ? records_[*last].configuration.get() : nullptr;
}

std::string LogTree::Learn(const engine::LogSlice& slice, const Branch& branch) {
  size_t before = kNone;
  if (slice.first > 1) {
    const Position previous = branch.history.PositionAt(slice.first - 1);
    const auto at = IndexOf(branch.lineage, previous);
    if (!at) return absl::StrCat("nobody ever had the record at ", ToString(previous));
    before = *at;
  }
  const auto records = engine::DecodeRun(slice.records, slice.first);
  if (!records.ok()) return std::string(records.status().message());
  for (const engine::EncodedRecord& each : *records) {
    const Position at = branch.history.PositionAt(each.record.index);
    if (!at.epoch) return absl::StrCat("record ", at.index, " is of no epoch");
    const auto [known, is_new] = index_.emplace(std::pair(branch.lineage, at), records_.size());
    if (is_new) {
      Add(at, before, each);
    } else if (const Record& there = records_[known->second];
               there.before != before || there.bytes != each.bytes) {
      return absl::StrCat("two logs differ at ", ToString(at));
    }
    before = known->second;
  }
  return {};
}

std::string LogTree::Compare(const engine::Engine& engine, const Branch& branch, WallTime wall) {
  uint64_t next = branch.last + 1;
  while (next > 1 && engine.ReadLog(next - 1, 1).ok()) --next;
  while (next <= branch.last) {
    const auto slice = engine.ReadLog(next, kReadBytes);
    if (!slice.ok()) return "the log is damaged: " + slice.status().ToString();
    if (std::string wrong = Learn(*slice, branch); !wrong.empty()) return wrong;
    next = slice->last + 1;
  }
  Content have;
  engine.ForEach([&](std::string_view key, const engine::Entry& entry) {
    have[std::string(key)] = {entry.value, entry.version, entry.expires_at.ms};
  });
  Content want = ContentAt(branch);
  // A node hides expired keys by its own clock, even if that clock is wrong.
  std::erase_if(want, [&](const auto& each) {
    return each.second.expires_ms != 0 && each.second.expires_ms <= wall.ms;
  });
  for (const auto& [key, value] : want) {
    if (key[0] == kDedupPrefix) {
      const auto entry = engine.ReadDedupEntry(key.substr(1));
      if (entry && entry->value == value.value) continue;
      return absl::StrCat("the deduplication entry of ", value.version, " is another");
    }
    const auto at = have.find(key);
    if (at == have.end()) return absl::StrCat("key ", key, " is missing");
    if (at->second != value) {
      return absl::StrCat("key ", key, " is ", Text(at->second), ", not ", Text(value));
    }
  }
  for (const auto& [key, value] : have) {
    if (!want.contains(key)) return absl::StrCat("key ", key, " is ", Text(value), ", but deleted");
  }
  return {};
}

std::string LogTree::CompareCollections(const engine::Engine& engine, const Branch& branch) const {
  engine::LogMirror mirror;
  ForEach(branch, [&](const Position&, const auto& record) { mirror.Apply(record); });
  return mirror.Compare(engine);
}

const std::string* LogTree::Find(const Lineage& lineage, const Position& at) const {
  const auto found = IndexOf(lineage, at);
  return found ? &records_[*found].bytes : nullptr;
}

std::vector<size_t> LogTree::PathTo(const Branch& branch) const {
  std::vector<size_t> path;
  const auto last = IndexOf(branch.lineage, branch.history.PositionAt(branch.last));
  for (size_t at = last.value_or(kNone); at != kNone; at = records_[at].before) path.push_back(at);
  std::reverse(path.begin(), path.end());
  return path;
}

Content LogTree::ContentAt(const Branch& branch) const {
  Content content;
  ForEach(branch, [&](const Position&, const auto& record) { Apply(record, content); });
  return content;
}

}  // namespace vigil::simulation
