// SharedBytes: bytes that do not change. They are its own, or they lie in memory that it shares
// with another owner. So a large record is not copied on its way from the log.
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

  // Copies only bytes that are shared.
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
