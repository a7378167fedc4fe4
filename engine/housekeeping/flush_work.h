// FlushWork: shows on the TaskRegistry how far the erasing of flushed keys is.
//
// Thread-compatible. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_FLUSH_WORK_H_
#define VIGIL_ENGINE_HOUSEKEEPING_FLUSH_WORK_H_

#include <cstddef>
#include <optional>

#include "engine/keyspace/data_set.h"
#include "engine/stats/task_registry.h"

namespace vigil::engine {

class FlushWork {
 public:
  FlushWork(const DataSet& data, TaskRegistry& works)
      : data_(data), works_(works) {}

  // Updates the progress.
  void Look() {
    const size_t left = data_.flushed_cells();
    if (left > left_) {
      if (item_.has_value()) {
        item_->AddTotal(left - left_);  // another flush
      } else {
        item_.emplace(works_, "flush", left, 0);
      }
    } else if (item_.has_value()) {
      item_->Add(left_ - left, 0);
      if (left == 0) item_.reset();
    }
    left_ = left;
  }

 private:
  const DataSet& data_;
  TaskRegistry& works_;
  std::optional<TaskRegistry::Item> item_;  // none: there is nothing to erase
  size_t left_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_FLUSH_WORK_H_
