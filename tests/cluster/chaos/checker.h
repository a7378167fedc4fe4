// Checker: records each attempted write and what its result promised. Check() then compares them,
// write by write, with the data and with the files of dropped writes.
//
//   acknowledged  kDefault         is in the data, or a later write of its key
//                 kQuorum, kCount  as kDefault, or lost in a power cut
//                 kDisk            as kDefault, or is in a file, or lost with a disk (crashes.h)
//                 kMemory          as kDisk, or lost with a process (crashes.h)
//   unknown       may be in the data, in a file, or nowhere
//   refused       is nowhere
//
// A default write syncs the whole log before it. So a power cut may lose a quorum write only if no
// default write at a later position had been acknowledged by then.
//
// Two numbers are counted independently and must be equal: *reported*, the acknowledged writes that
// are in a file, and *measured*, the acknowledged writes that the data lack and that no crash and
// no lost disk explains. A dropped write whose key was written again later cannot be measured, and
// is counted separately. A file must contain exactly what was written: key, value and position in
// the log.
//
// A transaction raises its writer's counter and the total. So the total is the sum of those
// counters, a file has both keys or neither, and the totals that are published follow each other,
// up to the one in the data.
//
// If the answer to a forwarded write is lost, the write may be applied twice, and the first time be
// dropped. Such a *copy* has an older epoch than the receipt.
//
// Pure. Thread-safety: none.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_CHECKER_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_CHECKER_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "tests/cluster/chaos/crashes.h"
#include "tests/cluster/chaos/write.h"

namespace vigil::chaos {

// An entry in the data of a node.
struct StoredEntry {
  std::string key;
  std::string value;
  uint64_t version = 0;
};

// A write in a node's files of dropped writes.
struct Dropped {
  int node = 0;
  std::string key;
  std::string value;
  uint64_t epoch = 0;
  uint64_t index = 0;

  friend auto operator<=>(const Dropped&, const Dropped&) = default;
};

struct Verdict {
  uint64_t operations = 0;  // attempted writes
  uint64_t acknowledged = 0;
  uint64_t refused = 0;
  uint64_t unknown = 0;
  uint64_t lost = 0;  // acknowledged by a quorum, but not in the data
  // Acknowledged by less than a quorum: in a file; and missing in the data.
  uint64_t reported = 0;
  uint64_t measured = 0;
  // In a file, but of unknown outcome, or a copy, or overwritten since.
  uint64_t reported_unknown = 0;
  uint64_t gone_with_process = 0;
  uint64_t gone_with_disk = 0;
  uint64_t gone_with_power = 0;         // quorum writes that were not synced
  uint64_t transactions = 0;            // in the data
  uint64_t messages = 0;                // heard, by all nodes together
  std::vector<std::string> violations;  // descriptions

  bool holds() const { return violations.empty() && lost == 0 && reported == measured; }
};

class Checker {
 public:
  void OnInvoked(const std::string& key, uint64_t number, Promise promise);
  // `epoch` and `index` are those of the receipt, or 0 if there is none.
  void OnCompleted(const std::string& key, uint64_t number, Outcome outcome, uint64_t epoch,
                   uint64_t index);

  // All machines have lost power. REQUIRES: all reports of their processes have been passed on.
  void OnPowerCut();

  // As the report Heard.
  void OnHeard(int node, uint64_t previous, uint64_t total);

  uint64_t acknowledged() const { return acknowledged_; }

  // `data` may come from any node, since all must be equal. REQUIRES: no write is in flight.
  Verdict Check(const std::vector<StoredEntry>& data, const std::vector<Dropped>& dropped,
                const Crashes& crashes) const;

 private:
  struct Write {
    Promise promise = Promise::kMemory;
    Outcome outcome = Outcome::kUnknown;
    uint64_t epoch = 0;
    uint64_t index = 0;
    size_t boot = 0;  // the number of power cuts before it
  };
  using History = std::map<uint64_t, Write>;  // writes to a key, by number
  class Audit;

  // Whether a power cut may have lost this acknowledged quorum write.
  bool WasUnsyncedAtPowerCut(const Write& write) const;

  absl::flat_hash_map<std::string, History> keys_;
  LogPosition synced_;  // of the last acknowledged default write
  std::vector<LogPosition> synced_at_cut_;
  uint64_t acknowledged_ = 0;
  uint64_t heard_ = 0;
  uint64_t highest_heard_ = 0;
  std::vector<std::string> misheard_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_CHECKER_H_
