// ValueCopies: the large values of a write, as the log and the shards are going to store them.
//
//                     ┌─▶ | head | value | head | value | ... |   a chunk for the log
//   a large value ────┤
//                     └─▶ a cell for its shard
//
// The first use of much memory takes the system long. So the values of a command are copied
// between two attempts, while no shard is locked. The next attempt may decide otherwise, and the
// rest of its record is not known before. It keeps the copies that still fit, and adds the rest.
//
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_
#define VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_

#include <cstddef>
#include <string>
#include <vector>

#include "engine/draft/draft.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

// Where the large values of a draft are in its record.
struct LargeValues {
  struct Value {
    size_t change;  // its place in Draft::changes()
    size_t offset;  // from the beginning of the record's key
    std::string key;
    RecordView effect;  // without the key, which ends with the draft
  };

  // `plain`: the draft's record, or null if that is a batch.
  static LargeValues Of(const Draft& draft, const RecordView* plain);
  // Only those that outlive the draft.
  static LargeValues Borrowed(const Draft& draft, const RecordView* plain);

  std::vector<Value> values;  // in the order of the changes
  // Of the record's key and value. 0: the log copies such a record itself.
  size_t record_bytes = 0;
  size_t spare_bytes = 0;  // by which the record of the next attempt may grow
};

class ValueCopies {
 public:
  ValueCopies(Log& log, const DataSet& data) : log_(log), data_(data) {}

  // Makes the copies that it lacks, and drops the others.
  // REQUIRES: the values of an earlier call are still alive.
  void Copy(LargeValues large);
  // Likewise, for the last attempt. Returns the record to append. `plain`: as above.
  RecordView Complete(const Draft& draft, const RecordView* plain);

  // After Complete(): for Log::Append, and for Draft::Apply.
  LogRing::Draft* record() { return record_.empty() ? nullptr : &record_; }
  CellDraft* cells() { return cells_.data(); }

 private:
  Log& log_;
  const DataSet& data_;
  std::vector<LargeValues::Value> copied_;
  LogRing::Draft record_;
  std::vector<CellDraft> cells_;  // by the place of the change
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_
