#include "engine/record/patch.h"

#include <algorithm>
#include <cstring>

#include "engine/base/coding.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// The highest value_bytes_max, which leaves a record room for the key.
constexpr size_t kPatchedBytesMax = kRecordBytesMax / 2;

// Removes the first edit from `in`; false if there is none.
bool TakeEdit(std::string_view& in, Patch::Edit& edit) {
  uint64_t size = 0;
  if (!TakeVarint(in, edit.offset) || !TakeVarint(in, size) || size == 0)
    return false;
  edit.removed.reset();
  if (size % 2 != 0 && !TakeVarint(in, edit.removed.emplace())) return false;
  size /= 2;
  if (size > in.size() || edit.offset > kPatchedBytesMax ||
      size > kPatchedBytesMax - edit.offset) {
    return false;
  }
  edit.bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

void AppendEdit(const Patch::Edit& edit, std::string& encoded) {
  if (edit.bytes.empty() && !edit.removed) return;
  AppendVarint(edit.offset, encoded);
  AppendVarint(2 * edit.bytes.size() + edit.removed.has_value(), encoded);
  if (edit.removed) AppendVarint(*edit.removed, encoded);
  encoded.append(edit.bytes);
}

// The bytes that follow `edit` in a value of `size` bytes, and stay.
size_t BytesBehind(const Patch::Edit& edit, size_t size) {
  size -= std::min<size_t>(size, edit.offset);
  return size -
         std::min<size_t>(size, edit.removed.value_or(edit.bytes.size()));
}

// Compilers compare so many bytes without a call.
constexpr size_t kCompared = 16;
bool SameBlock(const char* a, const char* b) {
  return std::memcmp(a, b, kCompared) == 0;
}

size_t CommonSuffix(std::string_view a, std::string_view b) {
  size_t i = a.size(), j = b.size();
  while (std::min(i, j) >= kCompared &&
         SameBlock(&a[i - kCompared], &b[j - kCompared]))
    i -= kCompared, j -= kCompared;
  while (std::min(i, j) > 0 && a[i - 1] == b[j - 1]) --i, --j;
  return a.size() - i;
}

}  // namespace

std::string Patch::Encode(uint64_t base, const Edit& edit) {
  std::string encoded;
  AppendVarint(base, encoded);
  AppendEdit(edit, encoded);
  return encoded;
}

void Patch::AppendDifference(std::string_view from, std::string_view to,
                             std::string& encoded) {
  const size_t suffix = CommonSuffix(from, to);
  from.remove_suffix(suffix);
  to.remove_suffix(suffix);
  const size_t both = std::min(from.size(), to.size());
  size_t at = 0;
  for (;;) {
    while (at + kCompared <= both && SameBlock(&from[at], &to[at]))
      at += kCompared;
    while (at < both && from[at] == to[at]) ++at;
    size_t end = at;
    while (end + kCompared <= both && !SameBlock(&from[end], &to[end]))
      end += kCompared / 4;
    if (end + kCompared > both) break;
    AppendEdit({at, to.substr(at, end - at)}, encoded);
    at = end;
  }
  Edit rest{at, to.substr(at)};
  if (from.size() != to.size()) rest.removed = from.size() - at;
  AppendEdit(rest, encoded);
}

bool Patch::IsValid(std::string_view encoded) {
  uint64_t base = 0;
  if (!TakeVarint(encoded, base)) return false;
  for (Edit edit; !encoded.empty();) {
    if (!TakeEdit(encoded, edit)) return false;
  }
  return true;
}

Patch::Patch(std::string_view encoded) : edits_(encoded) {
  TakeVarint(edits_, base_);
}

void Patch::ForEachEdit(absl::FunctionRef<void(const Edit&)> visit) const {
  std::string_view rest = edits_;
  for (Edit edit; TakeEdit(rest, edit);) visit(edit);
}

size_t Patch::SizeAfter(size_t size) const {
  ForEachEdit([&](const Edit& edit) {
    size = edit.offset + edit.bytes.size() + BytesBehind(edit, size);
  });
  return size;
}

bool Patch::shrinks() const {
  bool any = false;
  ForEachEdit(
      [&](const Edit& edit) { any |= edit.removed > edit.bytes.size(); });
  return any;
}

void Patch::WriteTo(char* value, size_t size) const {
  ForEachEdit([&](const Edit& edit) {
    const size_t behind = BytesBehind(edit, size);
    const size_t end = edit.offset + edit.bytes.size();
    if (end + behind != size)
      std::memmove(value + end, value + size - behind, behind);
    std::ranges::copy(edit.bytes, value + edit.offset);
    size = end + behind;
  });
}

void Patch::ApplyTo(std::string& value) const {
  ForEachEdit([&](const Edit& edit) {
    if (edit.offset > value.size()) value.resize(edit.offset);
    value.replace(edit.offset, edit.removed.value_or(edit.bytes.size()),
                  edit.bytes);
  });
}

}  // namespace vigil::engine
