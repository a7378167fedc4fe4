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

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace vigil::engine {

class Patch {
 public:
  struct Edit {
    uint64_t offset = 0;
    std::string_view bytes;  // empty, and no splice: there is no edit
    std::optional<uint64_t> removed = {};  // of a splice; strings have none
  };

  static std::string Encode(uint64_t base, const Edit& edit);
  // Appends the edits that turn `from` into `to`. They are short if some numbers have
  // changed in place, and behind them something was inserted or removed.
  static void AppendDifference(std::string_view from, std::string_view to,
                               std::string& encoded);
  // False also if it would make a value that no record can hold.
  static bool IsValid(std::string_view encoded);

  // REQUIRES: IsValid(encoded).
  explicit Patch(std::string_view encoded);

  uint64_t base() const { return base_; }
  // Still encoded. Appended to the patch that made `base`, they merge the two.
  std::string_view edits() const { return edits_; }
  void ForEachEdit(absl::FunctionRef<void(const Edit&)> visit) const;
  // Likewise, for reports: a patch without edits has one empty one.
  void ForEachChange(absl::FunctionRef<void(const Edit&)> visit) const {
    edits_.empty() ? visit({}) : ForEachEdit(visit);
  }

  // The size of a value of `size` bytes after the patch.
  size_t SizeAfter(size_t size) const;
  // Whether any edit removes more bytes than it brings.
  bool shrinks() const;
  // Edits a value of `size` bytes in place.
  // REQUIRES: !shrinks(); `value` has been filled up with zero bytes to SizeAfter().
  void WriteTo(char* value, size_t size) const;
  void ApplyTo(std::string& value) const;

 private:
  uint64_t base_ = 0;
  std::string_view edits_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_PATCH_H_
