// ModelReplica: a second engine that follows the first one, through its log or through a full sync,
// whose pieces arrive in any order and between writes. Now and then it writes records of its own,
// as an old master would, and rewinds.
//
// Thread-safety: thread-compatible. Lifetime: `clock`, `random` and `model` must outlive it. The
// master that is given to Step() must live until MasterStops().
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_REPLICA_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_REPLICA_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"

namespace vigil::engine {

class ModelReplica {
 public:
  class Model {
   public:
    // How `replica` differs from the master's data at its index; empty: not at all.
    virtual std::string Compare(const Engine& replica) const = 0;
    virtual void WriteAnything(Engine& replica) = 0;

   protected:
    ~Model() = default;
  };

  ModelReplica(const EngineOptions& options, bool on_disk, const ManualClock& clock, Random& random,
               Model& model);

  // Does a random step. Returns a description of the first error, or an empty string.
  std::string Step(const Engine& master);
  // Applies all of the master's log.
  std::string CatchUp(const Engine& master);
  // Null unless it has a part of the master's log, and nothing else.
  Engine* follower() const { return common_ || engine_->loading() ? nullptr : engine_.get(); }

  // The master is about to stop; after its return its log ends at record `last`.
  void MasterStops();
  void MasterReturns(uint64_t last);

  uint64_t full_syncs() const { return full_syncs_; }
  uint64_t rewinds() const { return rewinds_; }

 private:
  std::string Open();
  std::string Crash();
  std::string Compare() const;
  std::string GoOn(const Engine& master);
  std::string Follow(const Engine& master);
  void Diverge();
  void DivergedAbove(uint64_t common);
  std::string Resync(const Engine& master);
  std::string BeginRewind(const Engine& master);
  std::string StepOfRewind(const Engine& master);
  std::string BeginSync(const Engine& master);
  std::string StepOfSync(const Engine& master);
  std::string StageLog(const Engine& master, size_t bytes_max);
  std::string FinishSync(const Engine& master);
  void DropSync();

  const EngineOptions options_;
  const ManualClock& clock_;
  Random& random_;
  Model& model_;
  std::shared_ptr<MemoryDisk> disk_;  // null: in memory only
  std::unique_ptr<Engine> engine_;
  // The last common record, if the replica has records that the master lacks.
  std::optional<uint64_t> common_;

  // The state of the current rewind.
  bool rewinding_ = false;
  std::vector<std::string> keys_;

  // The state of the current full sync.
  std::unique_ptr<SnapshotIterator> iterator_;
  bool snapshot_done_ = false;
  std::deque<std::pair<std::string, uint64_t>> held_back_;  // entries, and floor
  uint64_t staged_ = 0;                                     // index of the last staged record
  uint64_t full_syncs_ = 0;
  uint64_t rewinds_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_REPLICA_H_
