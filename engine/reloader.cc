// Makes room in memory for a full sync: frees the present data set, which the
// disk keeps until the switch, and loads it again if the sync is given up.
#include <utility>

#include "engine/engine_impl.h"

namespace vigil::engine {

absl::Status Engine::Impl::HasData() const {
  return data.unloaded() ? absl::FailedPreconditionError(
                               "the data set is on disk only, or being loaded")
                         : absl::OkStatus();
}

// REQUIRES: the whole log is persisted, and LoadData() is not running.
void Engine::Impl::FreeData() {
  if (data.unloaded()) return;
  ShardSet none(shard_options(), data.shards(), *pool);
  // Subscribers to changes may still ask for the numbers of the databases.
  const std::string map = data.MapBytes();
  none.Load({.type = RecordType::kSet,
             .index = data.MapVersion(),
             .key = kMapKey,
             .value = map,
             .database = kOwnDatabase});
  // A pass that is under way must not find keys missing.
  const Checkpointer::Pause pause(*checkpointer);
  snapshot_cache.BeginDataSet();
  data.Replace(std::move(none), /*unloaded=*/true);
}

void Engine::Impl::LoadData() {
  if (!data.unloaded()) return;
  stop_loading = std::stop_source();
  const auto load = [this, limit = Limit{.stop = stop_loading.get_token()}] {
    const absl::Status loaded = LoadDataNow(limit);
    // Cancelled: by the next full sync, or because the engine ends.
    if (!loaded.ok() && !absl::IsCancelled(loaded)) log.Fail(loaded);
  };
  if (options.background) {
    loader = Thread("vigil-load", load);
  } else {
    load();
  }
}

absl::Status Engine::Impl::LoadDataNow(const Limit& limit) {
  pool->BeginLoading();
  absl::StatusOr<Recovered> loaded =
      Recover(*storage, ShardSet(shard_options(), data.shards(), *pool),
              options.log_memory_bytes, *tasks, limit);
  pool->EndLoading();
  if (!loaded.ok()) return loaded.status();
  if (loaded->ring.last_index() != log.last_index())
    return absl::DataLossError("the log on disk is not the one in memory");
  snapshot_cache.BeginDataSet();
  data.Replace(std::move(loaded->shard_set));
  return absl::OkStatus();
}

void Engine::Impl::StopLoading() {
  stop_loading.request_stop();
  loader.Join();
}

}  // namespace vigil::engine
