// OrphanedJournals: delivers the cache invalidations that attached processes could not deliver
// before they exited.
//
// An attached process journals its undelivered invalidations in a file in the directory
// `invalidations`, and holds a POSIX lock on the file while it lives
// (vigil/python/vigil/_journal.py). Each line has the name of a command and its arguments in
// Base64. A file is kept until the group has confirmed all its invalidations.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_C_ORPHANED_JOURNALS_H_
#define VIGIL_C_ORPHANED_JOURNALS_H_

#include <filesystem>
#include <set>
#include <string>

#include "vigil/node.h"

namespace vigil::c {

bool HasUndeliveredInvalidations(Node& node);

class OrphanedJournals {
 public:
  // `node` must outlive this object. `dir` is the directory of the node's socket.
  OrphanedJournals(Node& node, const std::string& dir);

  // Replays the journals of dead processes. Call it several times a second. It takes about a
  // millisecond for each new invalidation.
  void Deliver();

 private:
  Node& node_;
  const std::filesystem::path folder_;
  std::set<std::filesystem::path> replayed_;
};

}  // namespace vigil::c

#endif  // VIGIL_C_ORPHANED_JOURNALS_H_
