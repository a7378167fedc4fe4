// LoginBudget: bounds the memory of all connections of a port that have yet to authenticate, or to
// finish their TLS handshake.
//
// There are two budgets. Each such connection charges a fixed amount to the first. While that
// budget is exhausted, a new connection must wait, or displace an unauthenticated client. If a
// connection's buffers grow beyond what a normal login needs, the excess is charged to the second
// budget. A connection whose growth overdraws the second budget is closed.
//
// Thread-safety: a LoginBudget is thread-safe; a Share is thread-compatible.
// Lifetime: the budget must outlive its shares.
#ifndef VIGIL_REDIS_NET_LOGIN_BUDGET_H_
#define VIGIL_REDIS_NET_LOGIN_BUDGET_H_

#include <atomic>
#include <cstddef>

namespace vigil::redis {

class LoginBudget {
 public:
  // The share of one connection. The destructor releases it.
  class Share {
   public:
    Share(LoginBudget& budget, bool tls)
        : budget_(budget), fixed_bytes_(tls ? kTlsConnectionBytes : kPlainConnectionBytes) {
      budget_.fixed_bytes_ += fixed_bytes_;
    }
    ~Share() {
      budget_.fixed_bytes_ -= fixed_bytes_;
      budget_.buffer_bytes_ -= buffer_bytes_ - kUsualBufferBytes;
    }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Records that the connection's buffers now take `bytes`. Returns false if their growth
    // overdraws the budget. The caller must then close the connection.
    bool SetBufferBytes(size_t bytes) {
      if (bytes <= buffer_bytes_) return true;
      const size_t total = budget_.buffer_bytes_ += bytes - buffer_bytes_;
      buffer_bytes_ = bytes;
      return total <= kBufferBytesMax;
    }

   private:
    LoginBudget& budget_;
    const size_t fixed_bytes_;
    size_t buffer_bytes_ = kUsualBufferBytes;
  };

  bool is_exhausted() const { return fixed_bytes_ >= kFixedBytesMax; }

 private:
  static constexpr size_t kFixedBytesMax = 12 << 20;
  static constexpr size_t kBufferBytesMax = 4 << 20;
  // The fixed amount that each connection charges already covers buffers of up to this size.
  static constexpr size_t kUsualBufferBytes = 4 << 10;
  static constexpr size_t kPlainConnectionBytes = 8 << 10;
  // asio and OpenSSL together keep six buffers, each for a whole TLS record.
  static constexpr size_t kTlsConnectionBytes = 128 << 10;

  std::atomic<size_t> fixed_bytes_ = 0;
  std::atomic<size_t> buffer_bytes_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_LOGIN_BUDGET_H_
