// FLUSHDB and FLUSHALL only hide keys, which are then erased in the background. FlushTask reports
// the progress of that erasing to the TaskRegistry.
//
// Thread-compatible. Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_FLUSH_TASK_H_
#define VIGIL_ENGINE_HOUSEKEEPING_FLUSH_TASK_H_

#include <cstddef>
#include <optional>

#include "engine/keyspace/data_set.h"
#include "engine/stats/task_registry.h"

namespace vigil::engine {

class FlushTask {
 public:
  FlushTask(const DataSet& data, TaskRegistry& tasks) : data_(data), tasks_(tasks) {}

  void Update() {
    const size_t left = data_.flushed_cells();
    if (left > left_) {
      if (task_.has_value()) {
        task_->AddTotal(left - left_);  // Another flush has added keys to erase.
      } else {
        task_.emplace(tasks_, "flush", left, 0);
      }
    } else if (task_.has_value()) {
      task_->Add(left_ - left, 0);
      if (left == 0) task_.reset();
    }
    left_ = left;
  }

 private:
  const DataSet& data_;
  TaskRegistry& tasks_;
  std::optional<TaskRegistry::Task> task_;  // Empty while there is nothing to erase.
  size_t left_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_FLUSH_TASK_H_
