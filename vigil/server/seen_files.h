// The files of Redis that a server has loaded, passed over or saved. Any other file is newer
// than its data, or is a backup that somebody has put there.
//
// The list is in `seen-by-vigil-6379`: beside the server's folder, because REPLICAOF replaces
// that. It goes by contents and times, but a copy of the whole `dir` is no change.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SERVER_SEEN_FILES_H_
#define VIGIL_SERVER_SEEN_FILES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

// Whether Vigil has written that RDB file.
bool IsByVigil(const std::string& file);

class SeenFiles {
 public:
  // Reads the list.
  explicit SeenFiles(const Config& config);
  // Of the list of the server at `port`.
  static std::string PathOf(int port);

  // Without a list, as after a change of the port, nothing shows that a file was replaced.
  bool exists() const { return !text_.empty(); }
  bool Has(const std::string& file) const;
  // Whether no server in this dir has loaded or saved it: somebody has put it there.
  bool IsNew(const std::string& file) const;
  // Makes these the list.
  absl::Status Save(const std::vector<std::string>& files);
  // Renames the file `next` to `dbfilename`, durably. The permissions of the former file stay.
  absl::Status ReplaceDump(const std::string& next);

 private:
  bool AnyListHas(const std::string& file) const;
  absl::Status Write(const std::string& lines);

  const std::string dump_;
  const std::string path_;
  std::string text_;  // empty: there is no list
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SEEN_FILES_H_
