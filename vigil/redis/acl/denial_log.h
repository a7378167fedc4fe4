// DenialLog: what ACL LOG shows. Pure.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_ACL_DENIAL_LOG_H_
#define VIGIL_REDIS_ACL_DENIAL_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace vigil::redis::acl {

class DenialLog {
 public:
  // A longer object or user is cut.
  static constexpr size_t kNameBytesMax = 1024;

  struct Entry {
    std::string_view reason;  // a literal: "command", "key", "channel", "auth"
    std::string_view context = {};  // a literal: "toplevel", "multi", "lua"
    std::string object;
    std::string user;
    absl::Time at = {};
    std::string client = {};  // its line of CLIENT LIST
    int64_t count = 1;
    // Add sets these two.
    int64_t id = 0;
    absl::Time first_at = {};
  };

  // It replaces a recent entry that is alike, and adds that one's count.
  void Add(Entry entry, size_t length_max);
  // The newest first.
  const std::deque<Entry>& entries() const { return entries_; }

 private:
  std::deque<Entry> entries_;
  int64_t next_id_ = 0;
};

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_DENIAL_LOG_H_
