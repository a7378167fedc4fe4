// SharedBytes is an immutable string. It either owns its bytes or shares them with another owner.
// Sharing lets a large record be read from the log without a copy.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_BASE_SHARED_BYTES_H_
#define VIGIL_ENGINE_BASE_SHARED_BYTES_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace vigil {

class SharedBytes {
 public:
  SharedBytes() = default;
  SharedBytes(std::string bytes) : own_(std::move(bytes)) {}
  SharedBytes(const char* text) : own_(text) {}
  // `owner` keeps `bytes` alive.
  SharedBytes(std::string_view bytes, const std::shared_ptr<const void>& owner)
      : shared_(owner, bytes.data()), shared_size_(bytes.size()) {}

  std::string_view view() const {
    return shared_ ? std::string_view(shared_.get(), shared_size_) : own_;
  }
  operator std::string_view() const { return view(); }
  size_t size() const { return view().size(); }
  bool empty() const { return view().empty(); }

  // Returns the bytes as a string. Owned bytes are moved, and shared bytes are copied.
  std::string ToString() && { return shared_ ? std::string(view()) : std::move(own_); }

  friend bool operator==(const SharedBytes& a, const SharedBytes& b) {
    return a.view() == b.view();
  }

 private:
  std::string own_;
  std::shared_ptr<const char> shared_;
  size_t shared_size_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SHARED_BYTES_H_
