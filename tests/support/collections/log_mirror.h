// LogMirror: what a log yields, in two ways that must agree.
//
//   record ─┬─ sets, patches, deletions ─▶ cells ─▶ Forest ─┐
//           └─ kElement effects ─▶ what a subscriber knows ─┴─ equal?
//
// Like a subscriber, it reads a collection only after a kReplaced that is no rename.
#ifndef VIGIL_TESTS_SUPPORT_COLLECTIONS_LOG_MIRROR_H_
#define VIGIL_TESTS_SUPPORT_COLLECTIONS_LOG_MIRROR_H_

#include <set>
#include <string>

#include "engine/record/record.h"
#include "tests/support/collections/forest.h"

namespace vigil::engine {

class LogMirror {
 public:
  void Apply(const RecordView& record);
  const RawCells& cells() const { return cells_; }

  // Its defect may also be one of the log or of the reports.
  Forest Read() const;
  // What is wrong with the log, or with an engine that is at its end; empty: nothing.
  std::string Compare(const Engine& engine) const;

 private:
  // False: the effect does not fit what there is.
  bool ApplyToCell(const PlainKey& key, const RecordView& effect);
  bool ApplyReport(const PlainKey& key, const RecordView& effect);

  RawCells cells_;
  PlainValues told_;           // by physical database
  std::set<PlainKey> untold_;  // within a record
  std::string defect_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_COLLECTIONS_LOG_MIRROR_H_
