// SeenFiles: the list of Redis files that a server has loaded, skipped or saved. An unlisted file
// is either newer than the server's data, or a backup that somebody has put there.
//
// The list is stored in `seen-by-vigil-6379`, outside the server's folder, whose data REPLICAOF
// replaces. Files are identified by their contents and modification times. Copying the whole `dir`
// does not count as a change.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SERVER_SEEN_FILES_H_
#define VIGIL_SERVER_SEEN_FILES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

// Returns true if the RDB file was written by Vigil.
bool IsByVigil(const std::string& file);

class SeenFiles {
 public:
  // Reads the list.
  explicit SeenFiles(const Config& config);
  // Returns the path of the list for the server at `port`.
  static std::string PathOf(int port);

  // Returns false if there is no list, for example after a change of port. A replaced file cannot
  // be detected then.
  bool exists() const { return !text_.empty(); }
  bool Has(const std::string& file) const;
  // Returns true if no server in this directory has loaded or saved `file`, so somebody must have
  // put it there.
  bool IsNew(const std::string& file) const;
  // Replaces the list with `files`.
  absl::Status Save(const std::vector<std::string>& files);
  // Renames the file `next` to `dbfilename`, durably. The permissions of the former file stay.
  absl::Status ReplaceDump(const std::string& next);

 private:
  bool AnyListHas(const std::string& file) const;
  absl::Status Write(const std::string& lines);

  const std::string dump_;
  const std::string path_;
  std::string text_;  // The contents of the list. Empty if there is no list.
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SEEN_FILES_H_
