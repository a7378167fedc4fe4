// A Patch is the value of a kPatch effect. It describes only the changed parts of a large value, so
// that the unchanged parts need not be logged and replicated again.
//
//   | base varint | each edit: offset, 2 * size + is a splice, [removed], bytes |
//
// A patch applies only to the entry whose version is `base`. So a log with patches can be replayed
// over a state that has some of them already: each is either skipped or finds exactly the value for
// which it was made.
//
// The edits are applied in order. Each edit writes its bytes at its offset, and pads the value with
// zeros if the offset is past the end. A *splice* is an edit that replaces `removed` bytes and
// shifts the rest of the value. A patch without edits only changes the expiry.
//
// Pure. Lifetime: a Patch points into the encoded bytes.
#ifndef VIGIL_ENGINE_RECORD_PATCH_H_
#define VIGIL_ENGINE_RECORD_PATCH_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/base/coding.h"

// g++ 12 wrongly warns that an empty std::optional is uninitialized (GCC bug 80635).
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
    // Encodes the fields that precede the edit's bytes to `out`. Returns the end of the output.
    char* StoreHead(char* out) const {
      if (empty()) return out;
      out = StoreVarint(offset, out);
      out = StoreVarint(2 * bytes.size() + removed.has_value(), out);
      return removed ? StoreVarint(*removed, out) : out;
    }
    // For a value of `size` bytes, BytesBehind() returns how many bytes remain after the edited
    // range, and SizeAfter() returns the value's new size.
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
    // For a splice, this is the number of bytes that the edit replaces. Splices are used for
    // collections and for the values of locks, but not for other strings.
    std::optional<uint64_t> removed = {};
  };
  using Visitor = absl::FunctionRef<void(const Edit&)>;

  // Calls `visit` with the edits that turn `from` into `to`. There is at least one edit, which may
  // be empty. The edits are compact if `to` differs from `from` by a few overwritten bytes,
  // followed by at most one insertion or removal. `visit` may apply each edit to the memory of
  // `from`.
  static void ForEachDifference(std::string_view from, std::string_view to, Visitor visit);
  // Returns false if `encoded` is malformed, or would produce a value too large for a record.
  static bool IsValid(std::string_view encoded);

  // REQUIRES: IsValid(encoded).
  explicit Patch(std::string_view encoded) : edits_(encoded) { TakeVarint(edits_, base_); }

  uint64_t base() const { return base_; }
  // Returns the encoded edits. Appending them to the patch that produced `base` merges the two
  // patches.
  std::string_view edits() const { return edits_; }
  template <typename Visit>
  void ForEachEdit(Visit visit) const {
    std::string_view rest = edits_;
    for (Edit edit; !rest.empty() && Take(rest, edit);) visit(edit);
  }
  // Like ForEachEdit(), but visits one empty edit if there are none, so that the change is
  // reported.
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
  // Applies the leading edits that do not change the size of `value`, and removes them from this
  // patch.
  void TakeOverwrites(char* value, size_t size) {
    Edit edit;
    for (std::string_view rest = edits_;
         !rest.empty() && Take(rest, edit) && !edit.removed && edit.offset <= size &&
         edit.bytes.size() <= size - edit.offset;
         edits_ = rest)
      CopyBytes(edit.bytes, value + edit.offset);
  }

 private:
  // Decodes and removes the first edit of `in`. Returns false if there is no valid edit.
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
