// Values: what GetMany found, in the order of its keys. The bytes of all values are stored
// together, so that reading many small values costs little more than looking them up.
//
// Move-only. Thread-safety: like a standard container. Lifetime: a ValueView is valid as long as
// its Values exists, even if that is moved.
#ifndef VIGIL_VALUES_H_
#define VIGIL_VALUES_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

class Node;

struct ValueView {
  std::string_view data;
  Version version = {};
  absl::Time expires_at = absl::InfiniteFuture();
  ValueType type = ValueType::kString;  // Only Transaction::Find returns other types.
};

class Values {
 public:
  using const_iterator = std::vector<std::optional<ValueView>>::const_iterator;

  Values() = default;

  size_t size() const { return views_.size(); }
  bool empty() const { return views_.empty(); }
  // Returns the value of key number `i`, or nullopt if that key does not exist.
  // REQUIRES: i < size().
  const std::optional<ValueView>& operator[](size_t i) const { return views_[i]; }
  const_iterator begin() const { return views_.begin(); }
  const_iterator end() const { return views_.end(); }

 private:
  friend struct internal::Access;

  // Creates a result for `size` keys, all of which start out as not found.
  explicit Values(size_t size) : views_(size) {}
  // Stores a copy of what was found for key i. Other views stay valid.
  void Put(size_t i, const ValueView& found);

  std::vector<std::optional<ValueView>> views_;
  std::vector<std::unique_ptr<char[]>> blocks_;
  char* next_ = nullptr;  // The start of the free part of the last block.
  size_t free_ = 0;       // The size of the free part.
  size_t allocated_ = 0;
};

// The value of a key, read in place: only a short value is copied.
// Lifetime: data() stays valid and unchanged until the handle is destroyed, even if the key is
// overwritten or deleted, or the node is destroyed. The memory is freed after the last handle.
class PinnedValue {
 public:
  PinnedValue() = default;
  std::string_view data() const { return data_; }
  Version version() const { return version_; }
  absl::Time expires_at() const { return expires_at_; }

 private:
  friend class Node;
  std::shared_ptr<const void> keep_;
  std::string_view data_;
  Version version_;
  absl::Time expires_at_ = absl::InfiniteFuture();
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_VALUES_H_
