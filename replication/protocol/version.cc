#include "replication/protocol/version.h"

#include "absl/strings/str_cat.h"

namespace vigil::replication {

// A weak symbol, so that the rolling-upgrade test can override it to simulate an older build.
[[gnu::weak]] uint32_t OwnProtocol() { return kProtocol; }

std::string ProtocolRefusal(uint32_t theirs) {
  const uint32_t own = OwnProtocol();
  if (theirs >= own - 1 && theirs <= own + 1) return {};
  return absl::StrCat(
      "protocol ", theirs, " does not work with protocol ", own,
      ", so these two versions of Vigil cannot be mixed (see \"Upgrading\" in docs/operations.md)");
}

std::string TooOld(const std::string& name, uint32_t of_node, uint32_t of_group) {
  if (of_node >= of_group) return {};
  return absl::StrCat("'", name, "' knows only protocol ", of_node,
                      ", but its group uses protocol ", of_group, ": upgrade Vigil on that node");
}

std::string UnfinishedUpgrade(uint32_t of_group) {
  if (of_group >= kOldestProtocol) return {};
  return absl::StrCat(
      "the group still uses protocol ", of_group,
      ", so an earlier upgrade is unfinished. Start the version of Vigil that last ran "
      "on all nodes, and run `vigil-cli upgrade finish`. Then upgrade again");
}

}  // namespace vigil::replication
