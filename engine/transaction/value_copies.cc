#include "engine/transaction/value_copies.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace vigil::engine {
namespace {

// A large batch reserves 1/kSpareShare of its size for the entry that detects a repeated write
// (dedup_entry.h), which is added last. That is ample unless the entry stores large results.
constexpr size_t kSpareShare = 64;

bool IsSameValue(const LargeValues::Value& a, const LargeValues::Value& b) {
  return a.effect.value.data() == b.effect.value.data() &&
         a.effect.value.size() == b.effect.value.size() && a.key == b.key;
}

}  // namespace

[[gnu::noinline]] LargeValues LargeValues::Of(const Draft& draft, const RecordView* plain) {
  LargeValues large;
  const auto add = [&](size_t change, size_t offset) {
    RecordView effect = draft.changes()[change].effect;
    std::string key(std::exchange(effect.key, {}));
    large.values.push_back({change, offset, std::move(key), effect});
  };
  if (plain != nullptr) {
    if (plain->value.size() >= LargeMemory::kBytesMin) add(0, plain->key.size());
    if (LogRing::IsLarge(*plain)) large.record_bytes = plain->key.size() + plain->value.size();
  } else if (draft.has_gaps()) {
    size_t filled = 0;
    for (const Draft::Gap& gap : draft.gaps()) {
      add(gap.change, gap.at + filled);
      filled += large.values.back().effect.value.size();
    }
    large.record_bytes = draft.record_bytes();
  }
  return large;
}

[[gnu::noinline]] LargeValues LargeValues::Borrowed(const Draft& draft, const RecordView* plain) {
  LargeValues large = Of(draft, plain);
  std::erase_if(large.values,
                [&](const Value& value) { return !draft.IsBorrowed(value.effect.value); });
  if (plain == nullptr) large.spare_bytes = large.record_bytes / kSpareShare;
  return large;
}

[[gnu::noinline]] void ValueCopies::Copy(LargeValues large) {
  const bool keeps_record =
      large.record_bytes <= record_.capacity() && large.record_bytes > record_.capacity() / 2;
  if (!keeps_record) record_ = {};
  if (!keeps_record && large.record_bytes != 0)
    record_ = log_.Draft(large.record_bytes + large.spare_bytes);

  std::vector<CellDraft> cells;
  for (const LargeValues::Value& value : large.values) {
    const auto earlier =
        std::ranges::lower_bound(copied_, value.change, {}, &LargeValues::Value::change);
    const bool has_copy = earlier != copied_.end() && IsSameValue(*earlier, value);
    if (!record_.empty() && !(has_copy && keeps_record && earlier->offset == value.offset))
      CopyBytes(value.effect.value, record_.data() + value.offset);
    RecordView effect = value.effect;
    effect.key = value.key;
    cells.resize(value.change);
    cells.push_back(has_copy ? std::move(cells_[earlier->change]) : data_.Draft(effect));
  }
  cells_ = std::move(cells);
  copied_ = std::move(large.values);
}

[[gnu::noinline]] RecordView ValueCopies::Complete(const Draft& draft, const RecordView* plain) {
  Copy(LargeValues::Of(draft, plain));
  cells_.resize(draft.changes().size());
  if (plain != nullptr) {
    if (!record_.empty()) CopyBytes(plain->key, record_.data());
    return *plain;
  }
  const std::string_view rest = draft.record();
  if (record_.empty()) return {.type = RecordType::kBatch, .value = rest};
  char* end = record_.data();
  size_t at = 0;
  for (const Draft::Gap& gap : draft.gaps()) {
    end = CopyBytes(rest.substr(at, gap.at - at), end) +
          draft.changes()[gap.change].effect.value.size();
    at = gap.at;
  }
  end = CopyBytes(rest.substr(at), end);
  return {.type = RecordType::kBatch, .value = {record_.data(), end}};
}

}  // namespace vigil::engine
