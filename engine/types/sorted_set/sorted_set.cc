#include "engine/types/sorted_set/sorted_set.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <string>

#include "engine/base/coding.h"

namespace vigil::engine {
namespace {

constexpr size_t kScoreBytes = 8;
constexpr uint64_t kSignBit = uint64_t{1} << 63;

// Maps a score to an integer, such that the integers sort like the scores.
uint64_t OrdinalOf(double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  return score < 0 ? ~bits : bits | kSignBit;
}

std::string OrderKey(uint64_t ordinal, std::string_view member) {
  std::string key(kScoreBytes + member.size(), '\0');
  StoreBigEndian64(ordinal, key.data());
  member.copy(key.data() + kScoreBytes, member.size());
  return key;
}

std::string_view MemberIn(std::string_view key) {
  return key.substr(std::min(kScoreBytes, key.size()));
}

// Returns the value to store in the index from member to score: the encoded score at the start of
// `key`, without its trailing zero bytes. Dropping them halves the size of most integer scores.
std::string_view IndexValueIn(std::string_view key) {
  return key.substr(0, key.find_last_not_of('\0', kScoreBytes - 1) + 1);
}

SortedSet::Entry ScoredEntryOf(const Element& element) {
  return {SortedSet::ScoreIn(element.key), MemberIn(element.key)};
}

}  // namespace

double SortedSet::ScoreIn(std::string_view bytes) {
  char padded[kScoreBytes] = {};
  bytes.copy(padded, kScoreBytes);
  const uint64_t ordinal = LoadBigEndian64(padded);
  return std::bit_cast<double>(ordinal < kSignBit ? ~ordinal : ordinal - kSignBit);
}

SortedSet::Ranks SortedSet::Ranks::Slice(uint64_t offset, uint64_t count) const {
  offset = std::min(offset, size());
  count = std::min(count, size() - offset);
  const uint64_t first = reverse ? end - offset - count : begin + offset;
  return {first, first + count, reverse};
}

std::optional<SortedSet> SortedSet::Open(Invocation& op, size_t i) {
  Collection* const collection = op.Open(ValueType::kSortedSet, op.key(i));
  if (collection == nullptr) return std::nullopt;
  return SortedSet(*collection);
}

SortedSet::Entry SortedSet::At(uint64_t rank) const { return ScoredEntryOf(order_.At(rank)); }

std::optional<double> SortedSet::Score(std::string_view member) const {
  std::optional<std::string_view> found;
  if (index_.empty()) {
    order_.Visit([&](const Element& element) {
      if (MemberIn(element.key) == member) found = element.key;
      return !found;
    });
  } else {
    found = index_.Find(member);
  }
  if (!found) return std::nullopt;
  return ScoreIn(*found);
}

uint64_t SortedSet::Rank(const Entry& entry) const {
  return order_.LowerBound(OrderKey(OrdinalOf(entry.score), entry.member));
}

uint64_t SortedSet::CountBelow(double score, bool or_equal) const {
  return order_.LowerBound(OrderKey(OrdinalOf(score) + or_equal, ""));
}

void SortedSet::Visit(const Ranks& ranks, Visitor visit) const {
  order_.Visit(ranks.begin, ranks.end, ranks.reverse,
               [&](const Element& element) { return visit(ScoredEntryOf(element)); });
}

void SortedSet::Put(const Entry& entry, std::optional<double> former) {
  collection_.Report({.name = entry.member, .score = entry.score});
  if (former) order_.Erase(OrderKey(OrdinalOf(*former), entry.member));
  const std::string key = OrderKey(OrdinalOf(entry.score), entry.member);
  order_.Put(key);
  if (!index_.empty()) {
    if (former) {
      index_.Put(entry.member, IndexValueIn(key));
    } else {
      index_.Append(entry.member, IndexValueIn(key));
    }
  } else if (order_.paged()) {
    order_.Visit([&](const Element& element) {
      return index_.Put(MemberIn(element.key), IndexValueIn(element.key));
    });
  }
}

bool SortedSet::Erase(std::string_view member) {
  const std::optional<double> score = Score(member);
  if (!score) return false;
  collection_.Report({.kind = ElementChange::Kind::kRemove, .name = member});
  index_.Erase(member);
  return order_.Erase(OrderKey(OrdinalOf(*score), member));
}

void SortedSet::Erase(const Ranks& ranks) {
  if (ranks.size() == 0) return;
  collection_.Report(
      {.kind = ElementChange::Kind::kRemoveRange, .rank = ranks.begin, .count = ranks.size()});
  if (!index_.empty()) Visit(ranks, [&](const Entry& entry) { return index_.Erase(entry.member); });
  order_.EraseRange(ranks.begin, ranks.end);
}

std::optional<double> ScoreUpdate::Apply(Invocation& op, SortedSet& set, SortedSet::Entry entry) {
  const std::optional<double> former = set.Score(entry.member);
  if (when == (former ? kIfAbsent : kIfPresent)) return std::nullopt;
  if (!former) op.NewElement(entry.member);
  if (former && increment) entry.score += *former;
  if (std::isnan(entry.score)) {
    op.Fail(absl::InvalidArgumentError("resulting score is not a number (NaN)"));
    return std::nullopt;
  }
  if (former && ((only_if == kGreater && entry.score <= *former) ||
                 (only_if == kLess && entry.score >= *former)))
    return std::nullopt;
  if (former != entry.score) {
    set.Put(entry, former);
    ++(former ? updated : added);
  }
  return entry.score;
}

}  // namespace vigil::engine
