// The libraries of functions (FUNCTION LOAD), as a store keeps them: all in one key of the
// protected database, whose value is a payload of FUNCTION DUMP. So they are replicated and
// persisted like any key, and no flush, swap or eviction reaches them.
#ifndef VIGIL_REDIS_RDB_LIBRARIES_H_
#define VIGIL_REDIS_RDB_LIBRARIES_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/transaction.h"

namespace vigil::redis::rdb {

// It exists only while there is a library.
inline constexpr KeyName kLibrariesKey{"redis:functions", {kProtectedDatabase}};

using Libraries = std::map<std::string, std::string>;  // sources by name

// The name in a first line such as "#!lua name=mine". Empty: there is none.
std::string LibraryName(std::string_view source);

std::string LibrariesPayload(const Libraries& libraries);
// The sources. kDataLoss, in the words of FUNCTION RESTORE: the payload is damaged.
absl::StatusOr<std::vector<std::string>> ReadLibraries(std::string_view payload);

// REQUIRES: the transaction may use kLibrariesKey.
absl::StatusOr<Libraries> GetLibraries(Transaction& data);
absl::Status SetLibraries(Transaction& data, const Libraries& libraries);
// Reads none of the other libraries, and logs only this one. REQUIRES: its name is new.
absl::Status AppendLibrary(Transaction& data, std::string_view source);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_LIBRARIES_H_
