// What many tests do with nodes, however those are connected.
#ifndef VIGIL_TESTS_SUPPORT_NODES_H_
#define VIGIL_TESTS_SUPPORT_NODES_H_

#include <functional>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/vigil.h"

namespace vigil::test {

// Waits until `condition` is true. Returns false after a generous time-out.
inline bool Eventually(const std::function<bool()>& condition) {
  const absl::Time deadline = absl::Now() + absl::Seconds(30);
  while (!condition()) {
    if (absl::Now() > deadline) return false;
    absl::SleepFor(absl::Milliseconds(5));
  }
  return true;
}

// Sets the keys `prefix`0, `prefix`1, ..., up to the first error.
inline absl::Status SetKeys(Node& node, const std::string& prefix, int keys,
                            const std::string& value = "v", const SetOptions& options = {}) {
  absl::Status status;
  for (int i = 0; i < keys && status.ok(); ++i)
    status = node.Set(absl::StrCat(prefix, i), value, options).status();
  return status;
}

// All data of a node, as a map from "database key" to "value version expiry".
inline std::map<std::string, std::string> DataOf(const Node& node, int databases = 16) {
  std::map<std::string, std::string> data;
  for (int database = 0; database < databases; ++database) {
    const absl::Status read = node.ForEach(
        [&](std::string_view key, const Value& value) {
          data[absl::StrCat(database, " ", std::string(key))] = absl::StrCat(
              value.data, " ", value.version.index, " ", absl::FormatTime(value.expires_at));
        },
        {database});
    if (!read.ok()) data["error"] = read.ToString();
  }
  return data;
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_NODES_H_
