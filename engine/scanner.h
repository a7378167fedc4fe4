// Scanner: the reads that concern a whole database: SCAN, RANDOMKEY, DBSIZE.
//
// Except in KeyCount(), a shard is locked for one segment of its table at a
// time. `database` is the application's number.
//
// Thread-safety: thread-safe. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_SCANNER_H_
#define VIGIL_ENGINE_SCANNER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/clock.h"
#include "engine/record/entry.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class DataSet;

struct ScanRequest {
  int database = 0;
  uint64_t cursor = 0;  // 0: begin a new scan
  // Keys must begin with `prefix`, and match `pattern` (glob.h) unless it is
  // empty.
  std::string_view prefix;
  std::string_view pattern;
  size_t count = 10;  // about how many keys to look at
};
struct ScanPage {
  std::vector<std::string> keys;
  uint64_t cursor = 0;  // for the next call; 0: the scan is complete
};

class Scanner {
 public:
  Scanner(const DataSet& data, Stats& stats, const Clock& clock)
      : data_(data), stats_(stats), clock_(clock) {}

  // Returns some keys and a cursor for the next call. A key that exists during
  // the whole scan is returned, perhaps twice. A cursor is only valid on the
  // node that returned it.
  ScanPage Scan(const ScanRequest& request) const;
  std::optional<std::string> RandomKey(int database) const;
  // Counts expired keys until they are deleted.
  uint64_t KeyCount(int database) const;
  // Visits every live entry, a few hundred at a time. While there are writes,
  // the entries are not all from the same moment.
  void ForEach(
      absl::FunctionRef<void(std::string_view key, const Entry&)> visit,
      int database) const;

 private:
  const DataSet& data_;
  Stats& stats_;
  const Clock& clock_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SCANNER_H_
