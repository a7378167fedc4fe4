// Implements the methods of the API's value types Values and LogPosition.
#include "vigil/values.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "vigil/operation.h"

namespace vigil {
namespace {

// Reads decimal numbers that one character separates. The caller detects malformed text by
// formatting the numbers again.
void ReadNumbers(std::string_view text, std::initializer_list<uint64_t*> numbers) {
  const char* next = text.data();
  const char* const end = next + text.size();
  for (uint64_t* number : numbers) {
    next = std::from_chars(next, end, *number).ptr;
    if (next != end) ++next;
  }
}

}  // namespace

void Values::Put(size_t i, const ValueView& found) {
  // Values are copied into blocks. A new block is at least as large as all earlier blocks together,
  // so that few allocations are needed.
  constexpr size_t kFirstBlockBytes = 4096;
  const std::string_view bytes = found.data;
  if (bytes.size() > free_) {
    free_ = std::max({bytes.size(), allocated_, kFirstBlockBytes});
    allocated_ += free_;
    blocks_.push_back(std::make_unique_for_overwrite<char[]>(free_));
    next_ = blocks_.back().get();
  }
  views_[i].emplace(found).data = {next_, bytes.size()};
  next_ = std::copy(bytes.begin(), bytes.end(), next_);
  free_ -= bytes.size();
}

std::string Version::ToString() const { return absl::StrCat(index, "-", epoch_id); }

std::optional<Version> Version::Parse(std::string_view text) {
  Version version;
  ReadNumbers(text, {&version.index, &version.epoch_id});
  if (version.ToString() != text) return std::nullopt;
  return version;
}

std::string LogPosition::ToString() const {
  if (leader == 0) return absl::StrCat(epoch, "-", index);
  return absl::StrCat(epoch, "-", index, "-", leader);
}

std::optional<LogPosition> LogPosition::Parse(std::string_view text) {
  LogPosition position;
  ReadNumbers(text, {&position.epoch, &position.index, &position.leader});
  if (position.ToString() != text || (position.epoch != 0 && position.leader == 0))
    return std::nullopt;
  return position;
}

}  // namespace vigil
