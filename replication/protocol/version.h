// The version of everything that nodes send each other: the stream, the records
// in it, the sentinels' questions and forwarded writes. proto/README.md says when
// it changes.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERSION_H_
#define VIGIL_REPLICATION_PROTOCOL_VERSION_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace vigil::replication {

inline constexpr uint32_t kProtocol = 3;
// The oldest that this version can still speak.
inline constexpr uint32_t kOldestProtocol = 3;

// Why this node does not talk to a peer of that version; empty: it does. The next
// version is welcome, because it will have to speak this one: otherwise there
// could be no rolling upgrade to it.
inline std::string ProtocolRefusal(uint32_t theirs) {
  if (theirs >= kOldestProtocol && theirs <= kProtocol + 1) return {};
  return absl::StrCat("protocol ", theirs, " is not ", kOldestProtocol, " to ",
                      kProtocol + 1,
                      ": upgrade a group by one minor version at a time");
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERSION_H_
