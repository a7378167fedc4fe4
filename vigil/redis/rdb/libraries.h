// Stores the function libraries of FUNCTION LOAD. All libraries are in one key, in the format of
// FUNCTION DUMP, so they are replicated and persisted like any data. The key is in
// kProtectedDatabase, an internal database that flushes, SWAPDB and eviction do not affect.
#ifndef VIGIL_REDIS_RDB_LIBRARIES_H_
#define VIGIL_REDIS_RDB_LIBRARIES_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/transaction.h"

namespace vigil::redis::rdb {

// This key exists only while there is at least one library.
inline constexpr KeyName kLibrariesKey{"redis:functions", {kProtectedDatabase}};

using Libraries = std::map<std::string, std::string>;  // Maps a library's name to its source.

// Returns the name from a first line such as "#!lua name=mine". Empty if the line has no name.
std::string LibraryName(std::string_view source);

std::string LibrariesPayload(const Libraries& libraries);
// Returns the sources in a FUNCTION DUMP payload. If the payload is damaged, returns kDataLoss with
// the message that Redis' FUNCTION RESTORE uses.
absl::StatusOr<std::vector<std::string>> ReadLibraries(std::string_view payload);

// REQUIRES: the transaction may use kLibrariesKey.
absl::StatusOr<Libraries> GetLibraries(Transaction& data);
absl::Status SetLibraries(Transaction& data, const Libraries& libraries);
// Appends a library without parsing the others. Only the new library is written to the log.
// REQUIRES: no stored library has the same name.
absl::Status AppendLibrary(Transaction& data, std::string_view source);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_LIBRARIES_H_
