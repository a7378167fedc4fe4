// Patch: the value of a kPatch effect. It says what changes in a large value, so that
// the log and the replicas need not get the rest again.
//
//   | base varint | each edit: offset, 2 * size + is a splice, [removed], bytes |
//
// A patch applies only to the entry whose version is `base`. So a log with patches
// can be replayed over a state that has some of them already: each is either skipped
// or finds exactly the value for which it was made.
//
// The edits are made in order. Each writes its bytes at its offset, and zero bytes
// fill a gap before it. A splice takes the place of `removed` bytes, and moves the rest.
// A patch without edits only brings a new expiry.
//
// Pure. Lifetime: a view of the encoding.
#ifndef VIGIL_ENGINE_RECORD_PATCH_H_
#define VIGIL_ENGINE_RECORD_PATCH_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/base/coding.h"

// g++ 12 takes an empty std::optional for uninitialized (GCC bug 80635).
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif

namespace vigil::engine {

class Patch {
 public:
  struct Edit {
    static constexpr size_t kHeadBytesMax = 3 * kVarintBytesMax;

    bool empty() const { return bytes.empty() && !removed; }
    // Stores what precedes the bytes, and returns its end.
    char* StoreHead(char* out) const {
      if (empty()) return out;
      out = StoreVarint(offset, out);
      out = StoreVarint(2 * bytes.size() + removed.has_value(), out);
      return removed ? StoreVarint(*removed, out) : out;
    }
    // Of a value of `size` bytes: those that follow the edit and stay; and the new size.
    size_t BytesBehind(size_t size) const {
      size -= std::min<size_t>(size, offset);
      return size - std::min<size_t>(size, removed.value_or(bytes.size()));
    }
    size_t SizeAfter(size_t size) const { return offset + bytes.size() + BytesBehind(size); }
    template <typename Bytes>
    void ApplyTo(Bytes& value) const {
      if (offset > value.size()) value.resize(offset);
      value.replace(offset, removed.value_or(bytes.size()), bytes);
    }

    uint64_t offset = 0;
    std::string_view bytes;
    // Of a splice. No string has one, but that of a lock.
    std::optional<uint64_t> removed = {};
  };
  using Visitor = absl::FunctionRef<void(const Edit&)>;

  // The edits that turn `from` into `to`: at least one, which may be empty. They are short
  // if some numbers have changed in place, and behind them something was inserted or removed.
  // `visit` may make each in `from`.
  static void ForEachDifference(std::string_view from, std::string_view to, Visitor visit);
  // False also if it would make a value that no record can hold.
  static bool IsValid(std::string_view encoded);

  // REQUIRES: IsValid(encoded).
  explicit Patch(std::string_view encoded) : edits_(encoded) { TakeVarint(edits_, base_); }

  uint64_t base() const { return base_; }
  // Still encoded. Appended to the patch that made `base`, they merge the two.
  std::string_view edits() const { return edits_; }
  template <typename Visit>
  void ForEachEdit(Visit visit) const {
    std::string_view rest = edits_;
    for (Edit edit; !rest.empty() && Take(rest, edit);) visit(edit);
  }
  // Likewise, for reports: a patch without edits has one empty one.
  void ForEachChange(Visitor visit) const {
    if (edits_.empty()) {
      visit({});
    } else {
      ForEachEdit(visit);
    }
  }
  size_t SizeAfter(size_t size) const {
    ForEachEdit([&](const Edit& edit) { size = edit.SizeAfter(size); });
    return size;
  }
  template <typename Bytes>
  void ApplyTo(Bytes& value) const {
    ForEachEdit([&](const Edit& edit) { edit.ApplyTo(value); });
  }
  // Makes the first edits, as far as they keep the size of the value, and removes them.
  void TakeOverwrites(char* value, size_t size) {
    Edit edit;
    for (std::string_view rest = edits_;
         !rest.empty() && Take(rest, edit) && !edit.removed && edit.offset <= size &&
         edit.bytes.size() <= size - edit.offset;
         edits_ = rest)
      CopyBytes(edit.bytes, value + edit.offset);
  }

 private:
  // Removes the first edit from `in`; false if there is none.
  static bool Take(std::string_view& in, Edit& edit) {
    uint64_t size = 0;
    if (!TakeVarint(in, edit.offset) || !TakeVarint(in, size) || size == 0) return false;
    edit.removed.reset();
    if (size % 2 != 0 && !TakeVarint(in, edit.removed.emplace())) return false;
    if (size / 2 > in.size()) return false;
    edit.bytes = {in.data(), size / 2};
    in.remove_prefix(size / 2);
    return true;
  }

  uint64_t base_ = 0;
  std::string_view edits_;
};

}  // namespace vigil::engine
#pragma GCC diagnostic pop

#endif  // VIGIL_ENGINE_RECORD_PATCH_H_
