// ConfigurationLog: the configurations that a log has recorded, and where. The
// last one that is in the log is in force:
//
//   index     1 ...... 2 .................. 57 ........ 63 ...... last
//             epoch    {a b c}              joint       {a b c d}
//
// An entry is on disk before its record is in the log, so that a log is never
// without its configuration. An entry above the log's end is not in force, so a
// truncation takes configurations back by itself.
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
  // In force before any record. Implicit: a configuration is a log with one
  // entry.
  ConfigurationLog(Configuration initial)  // NOLINT
      : entries_{{0, std::move(initial)}} {}
  // Keeps only entries whose indexes rise, so that bytes from outside cannot
  // break the invariant.
  explicit ConfigurationLog(std::vector<Entry> entries);

  // Replaces all entries at `index` and above it.
  void Append(uint64_t index, Configuration configuration);
  // Drops the entries above `last`, the end of the log.
  void TrimTo(uint64_t last);
  // Drops old entries, but none that is in force at `durable` or later: a crash may end the log there.
  void Compact(uint64_t durable);
  // Replaces the entries above `common` by those of `other`.
  void Continue(const ConfigurationLog& other, uint64_t common);
  // Appends those of `entries` that it does not have. Returns whether there
  // were any.
  bool AppendMissing(const std::vector<Entry>& entries);

  // The configuration in force in a log that ends at `last`.
  const Configuration& At(uint64_t last) const;
  // The last configuration, whether its record is in the log or not.
  const Configuration& newest() const { return At(UINT64_MAX); }
  uint64_t newest_index() const { return entries_.empty() ? 0 : entries_.back().index; }

  const std::vector<Entry>& entries() const { return entries_; }
  friend bool operator==(const ConfigurationLog&, const ConfigurationLog&) = default;

 private:
  std::vector<Entry> entries_;  // indexes rise
};

// The configurations among `records`, which are encoded. Damaged records give
// none: the code that applies them reports the error.
std::vector<ConfigurationLog::Entry> ConfigurationsIn(std::string_view records);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_LOG_H_
