#include "engine/replica/reloader.h"

#include <string>
#include <utility>

#include "engine/record/databases.h"
#include "engine/snapshot/recovery.h"

namespace vigil::engine {

void Reloader::Unload() {
  if (data_.unloaded()) return;
  ShardSet empty = data_.NewShardSet(pool_);
  // Subscribers to changes may still ask for the numbers of the databases.
  const std::string map = data_.MapBytes();
  empty.Load({.type = RecordType::kSet,
              .index = data_.MapVersion(),
              .key = kMapKey,
              .value = map,
              .database = kOwnDatabase});
  snapshots_.BeginDataSet();
  data_.Replace(std::move(empty), /*unloaded=*/true);
}

void Reloader::Reload(Storage& storage) {
  if (!data_.unloaded()) return;
  stop_ = std::stop_source();
  const auto load = [this, &storage, limit = Limit{.stop = stop_.get_token()}] {
    const absl::Status loaded = Load(storage, limit);
    // Cancelled: by the next full sync, or because the engine ends.
    if (!loaded.ok() && !absl::IsCancelled(loaded)) log_.Fail(loaded);
  };
  if (options_.background) {
    thread_ = Thread("vigil-load", load);
  } else {
    load();
  }
}

absl::Status Reloader::Load(Storage& storage, const Limit& limit) {
  pool_.BeginLoading();
  absl::StatusOr<Recovered> loaded =
      Recover(storage, data_.NewShardSet(pool_), options_.log_memory_bytes,
              tasks_, limit);
  pool_.EndLoading();
  if (!loaded.ok()) return loaded.status();
  if (loaded->ring.last_index() != log_.last_index())
    return absl::DataLossError("the log on disk is not the one in memory");
  snapshots_.BeginDataSet();
  data_.Replace(std::move(loaded->shard_set));
  return absl::OkStatus();
}

void Reloader::Cancel() {
  stop_.request_stop();
  thread_.Join();
}

}  // namespace vigil::engine
