// ValueCopies: the large values of a write, as the log and the shards are going to store them.
//
//                     ┌─▶ | head | value | head | value | ... |   a chunk for the log
//   a large value ────┤
//                     └─▶ a cell for its shard
//
// Copying into a lot of newly allocated memory is slow, and should not be done under the shard
// locks. So a command with large values runs twice. The first attempt finds the values, and they
// are copied after the shards are unlocked. The data may change meanwhile, so the second attempt
// may produce a different record. It reuses the copies that still match, and copies the rest.
//
// Thread-safety: for one thread. Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_
#define VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_

#include <cstddef>
#include <string>
#include <vector>

#include "engine/draft/draft.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"

namespace vigil::engine {

// The locations of the large values in the record of a draft (a write's pending changes).
struct LargeValues {
  struct Value {
    size_t change;  // The index into Draft::changes().
    size_t offset;  // Counted from the beginning of the record's key.
    std::string key;
    // The change, with an empty key. The key is copied to `key`, because a view of it would not
    // outlive the draft.
    RecordView effect;
  };

  // Finds the large values of `draft`. `plain` is its single record, or null if it is a batch.
  static LargeValues Of(const Draft& draft, const RecordView* plain);
  // Like Of(), but returns only values that are borrowed from the caller, and so outlive the draft.
  static LargeValues Borrowed(const Draft& draft, const RecordView* plain);

  std::vector<Value> values;  // in the order of the changes
  // The size of the record's key and value, or 0 if the log copies the record itself.
  size_t record_bytes = 0;
  size_t spare_bytes = 0;  // Extra capacity, in case the next attempt's record is larger.
};

class ValueCopies {
 public:
  ValueCopies(Log& log, const DataSet& data) : log_(log), data_(data) {}

  // Copies the values of `large` that have no copy yet, and drops the copies of other values.
  // REQUIRES: the values of an earlier call are still alive.
  void Copy(LargeValues large);
  // Like Copy(), for the final attempt. Returns the record to append. See LargeValues::Of for
  // `plain`.
  RecordView Complete(const Draft& draft, const RecordView* plain);

  // After Complete(), pass record() to Log::Append, and cells() to Draft::Apply.
  LogRing::Draft* record() { return record_.empty() ? nullptr : &record_; }
  CellDraft* cells() { return cells_.data(); }

 private:
  Log& log_;
  const DataSet& data_;
  std::vector<LargeValues::Value> copied_;
  LogRing::Draft record_;
  std::vector<CellDraft> cells_;  // Indexed like Draft::changes().
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_VALUE_COPIES_H_
