// StringEditor: changes some bytes of a string that may be large, without copying it.
// Invocation::Edit stores them as one patch.
//
// Pure. Lifetime: that of the view of the string.
#ifndef VIGIL_ENGINE_TYPES_STRING_EDITOR_H_
#define VIGIL_ENGINE_TYPES_STRING_EDITOR_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "engine/mutation/mutation.h"
#include "engine/record/patch.h"

namespace vigil::engine {

class StringEditor {
 public:
  explicit StringEditor(const KeyState& state) : original_(state) {}

  // Zero beyond the end.
  uint8_t operator[](size_t offset) const {
    if (const auto edit = edits_.find(offset); edit != edits_.end())
      return edit->second;
    return offset < original_.value.size()
               ? static_cast<uint8_t>(original_.value[offset])
               : 0;
  }
  // Replaces the bits of `mask`. Beyond the end, it lengthens the string.
  void Set(size_t offset, unsigned mask, unsigned bits) {
    const uint8_t before = (*this)[offset];
    const auto after = static_cast<uint8_t>((before & ~mask) | (bits & mask));
    if (after != before || offset >= original_.value.size())
      edits_[offset] = after;
  }

  const KeyState& original() const { return original_; }
  bool changed() const { return !edits_.empty(); }
  // Of the last byte that has changed. REQUIRES: changed().
  size_t last_offset() const { return edits_.rbegin()->first; }
  std::string EncodePatch() const {
    std::string patch = Patch::Encode(original_.version, {});
    for (auto edit = edits_.begin(); edit != edits_.end();) {
      const size_t offset = edit->first;
      std::string run;
      for (; edit != edits_.end() && edit->first == offset + run.size(); ++edit)
        run += static_cast<char>(edit->second);
      patch += Patch(Patch::Encode(0, {offset, run})).edits();
    }
    return patch;
  }

 private:
  const KeyState original_;
  std::map<size_t, uint8_t> edits_;  // by offset
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STRING_EDITOR_H_
