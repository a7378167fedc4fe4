// Ledger: records what the data must hold at the end.
//
// For each key it has the last acknowledged value, and the values of later writes whose outcome is
// unknown. The final value must be one of these. The value of an unknown write before an
// acknowledged one of the same key is wrong, because the acknowledged write comes later in the log.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_LEDGER_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_LEDGER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"

namespace vigil::demo {

// What is missing from the data set of one node, or should not be there.
struct Findings {
  std::vector<std::string> lost;        // keys whose acknowledged value is not there
  std::vector<std::string> unexpected;  // keys with a value that was refused,
                                        // or that nobody wrote
};

class Ledger {
 public:
  // REQUIRES: the writes of a key are reported in the order in which they were made.
  void Tried(const std::string& key, std::string_view value);
  // The outcome of the last write of `key`. Without a report it stays unknown.
  void Acknowledged(const std::string& key);
  void Refused(const std::string& key);

  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t refused() const { return refused_; }
  // Writes without an outcome; while the load runs, also those in flight.
  uint64_t unknown() const { return tried_ - acknowledged_ - refused_; }

  // Compares the ledger with the data set in a file (data_set.h).
  absl::StatusOr<Findings> Check(const std::string& path) const;

 private:
  // Only hashes of the values are kept: two copies of the input may not fit into memory.
  struct Entry {
    std::optional<size_t> acknowledged;
    std::vector<size_t> open;  // tried since, without an outcome
  };
  static bool Explains(const Entry& entry, size_t value_hash);

  absl::flat_hash_map<std::string, Entry> entries_;
  uint64_t tried_ = 0;
  uint64_t acknowledged_ = 0;
  uint64_t refused_ = 0;
};

struct DumpedNode {
  std::string name;
  std::string path;  // of its data set (data_set.h)
};

struct Comparison {
  size_t lost = 0;                   // keys whose acknowledged value some node lacks
  size_t unexpected = 0;             // keys with a value that no write explains
  bool equal = true;                 // versions and expiry times included
  std::vector<std::string> details;  // some of what is wrong, in words
};

// Compares the final data sets of the nodes with the ledger and each other.
absl::StatusOr<Comparison> Compare(const Ledger& ledger, const std::vector<DumpedNode>& nodes);

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_LEDGER_H_
