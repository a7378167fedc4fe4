#include "engine/record/patch.h"

#include <algorithm>

#include "engine/base/coding.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

// The highest value_bytes_max, which leaves a record room for the key.
constexpr size_t kPatchedBytesMax = kRecordBytesMax / 2;

// Removes the first edit from `in`; false if there is none.
bool TakeEdit(std::string_view& in, Patch::Edit& edit) {
  uint64_t size = 0;
  if (!TakeVarint(in, edit.offset) || !TakeVarint(in, size) || size == 0 ||
      size > in.size() || edit.offset > kPatchedBytesMax ||
      size > kPatchedBytesMax - edit.offset) {
    return false;
  }
  edit.bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

}  // namespace

std::string Patch::Encode(uint64_t base, const Edit& edit) {
  std::string encoded;
  AppendVarint(base, encoded);
  if (edit.bytes.empty()) return encoded;
  AppendVarint(edit.offset, encoded);
  AppendVarint(edit.bytes.size(), encoded);
  encoded.append(edit.bytes);
  return encoded;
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
    size = std::max<size_t>(size, edit.offset + edit.bytes.size());
  });
  return size;
}

void Patch::WriteTo(char* value) const {
  ForEachEdit([value](const Edit& edit) {
    std::ranges::copy(edit.bytes, value + edit.offset);
  });
}

void Patch::ApplyTo(std::string& value) const {
  value.resize(SizeAfter(value.size()));
  WriteTo(value.data());
}

}  // namespace vigil::engine
