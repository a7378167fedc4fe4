#include "replication/protocol/version.h"

#include "absl/strings/str_cat.h"

namespace vigil::replication {

// Weak, so that the test of rolling upgrades can link an older build.
[[gnu::weak]] uint32_t OwnProtocol() { return kProtocol; }

std::string ProtocolRefusal(uint32_t theirs) {
  const uint32_t next = OwnProtocol() + 1;
  if (theirs >= kOldestProtocol && theirs <= next) return {};
  return absl::StrCat("protocol ", theirs, " is not ", kOldestProtocol, " to ",
                      next, ": upgrade a group by one minor version at a time");
}

std::string TooOld(const std::string& name, uint32_t of_node,
                   uint32_t of_group) {
  if (of_node >= of_group) return {};
  return absl::StrCat("'", name, "' knows only protocol ", of_node,
                      ", but its group uses protocol ", of_group,
                      ": upgrade Vigil on that node");
}

}  // namespace vigil::replication
