// StringEditor: changes some bytes of a string that may be large, without copying it.
//
// Pure. Lifetime: the string's bytes must stay valid while the editor is used.
#ifndef VIGIL_ENGINE_TYPES_STRING_EDITOR_H_
#define VIGIL_ENGINE_TYPES_STRING_EDITOR_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/types/invocation.h"

namespace vigil::engine {

class StringEditor {
 public:
  explicit StringEditor(const KeyState& state) : original_(state) {}

  // Returns the byte at `offset`, or zero beyond the end of the string.
  uint8_t operator[](size_t offset) const {
    if (const auto edit = edits_.find(offset); edit != edits_.end()) return edit->second;
    return offset < original_.value.size() ? static_cast<uint8_t>(original_.value[offset]) : 0;
  }
  // Replaces the bits selected by `mask` in one byte. An offset beyond the end lengthens the
  // string.
  void Set(size_t offset, unsigned mask, unsigned bits) {
    const uint8_t before = (*this)[offset];
    const auto after = static_cast<uint8_t>((before & ~mask) | (bits & mask));
    if (after != before || offset >= original_.value.size()) edits_[offset] = after;
  }

  bool changed() const { return !edits_.empty(); }
  // Stores the changes. REQUIRES: the editor was built from the current state of op.key(0).
  void Save(Invocation& op) const {
    std::string bytes;
    bytes.reserve(edits_.size());  // Prevents a reallocation, which would invalidate `runs`.
    std::vector<Patch::Edit> runs;
    for (const auto& [offset, byte] : edits_) {
      bytes += static_cast<char>(byte);
      if (runs.empty() || runs.back().offset + runs.back().bytes.size() != offset)
        runs.push_back({offset, std::string_view(bytes).substr(bytes.size() - 1, 0)});
      runs.back().bytes = {runs.back().bytes.data(), runs.back().bytes.size() + 1};
    }
    op.Edit(op.Locate(), original_, runs);
  }

 private:
  const KeyState original_;
  std::map<size_t, uint8_t> edits_;  // The changed bytes, by offset.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STRING_EDITOR_H_
