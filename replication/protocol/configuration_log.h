// ConfigurationLog: the configurations recorded in a log, with their indexes. The last
// configuration in the log is in force:
//
//   index     1 ...... 2 .................. 57 ........ 63 ...... last
//             epoch    {a b c}              joint       {a b c d}
//
// An entry is persisted before its record is appended, so the configuration of a log is always
// known. An entry beyond the end of the log is not in force, so truncating the log automatically
// reverts configurations.
//
// Value type, thread-compatible.
#ifndef VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_LOG_H_
#define VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_LOG_H_

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/protocol/configuration.h"

namespace vigil::replication {

class ConfigurationLog {
 public:
  struct Entry {
    uint64_t index = 0;
    Configuration configuration;
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  ConfigurationLog() = default;
  // Creates a log with the single entry `initial`, which is in force before any record. The
  // conversion is intentionally implicit.
  ConfigurationLog(Configuration initial) : entries_{{0, std::move(initial)}} {}
  // Skips entries whose indexes are not increasing, so that untrusted input cannot break the
  // invariant.
  explicit ConfigurationLog(std::vector<Entry> entries);

  // Appends an entry, after removing all entries at `index` and above.
  void Append(uint64_t index, Configuration configuration);
  // Drops the entries above `last`, the end of the log.
  void TrimTo(uint64_t last);
  // Drops old entries. Keeps every entry that is in force at the index `durable` or later, because
  // a crash may truncate the log back to there.
  void Compact(uint64_t durable);
  // Replaces the entries above `common` by those of `other`.
  void Continue(const ConfigurationLog& other, uint64_t common);
  // Appends each of `entries` that is not present yet. Returns true if any was appended.
  bool AppendMissing(const std::vector<Entry>& entries);

  // The configuration in force in a log that ends at `last`.
  const Configuration& At(uint64_t last) const;
  // The last configuration, whether its record is in the log or not.
  const Configuration& newest() const { return At(UINT64_MAX); }
  uint64_t newest_index() const { return entries_.empty() ? 0 : entries_.back().index; }

  const std::vector<Entry>& entries() const { return entries_; }
  friend bool operator==(const ConfigurationLog&, const ConfigurationLog&) = default;

 private:
  std::vector<Entry> entries_;  // Sorted by index.
};

// Returns the configurations among the encoded `records`. Corrupt records are ignored here, and
// reported by the code that applies them.
std::vector<ConfigurationLog::Entry> ConfigurationsIn(std::string_view records);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_LOG_H_
