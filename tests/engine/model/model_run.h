// ModelRun: applies random operations to an engine, its model and a replica, and compares them.
//
// A run depends only on its seed, except for the progress of the threads that write to the disk. So
// with a busy disk a failure may take a few tries to reproduce.
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_RUN_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_RUN_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "engine/transaction/transaction.h"
#include "tests/engine/model/model_mutations.h"
#include "tests/engine/model/model_replica.h"
#include "tests/engine/model/model_store.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"

namespace vigil::engine {

class ModelRun final : public ModelReplica::Model {
 public:
  struct Tally {
    uint64_t changes = 0;
    uint64_t refused = 0;
    uint64_t commits = 0;  // of transactions
    uint64_t aborts = 0;
    uint64_t messages = 0;
    uint64_t crashes = 0;
    uint64_t lost_records = 0;  // in crashes that may lose some
    uint64_t expired = 0;
    uint64_t evicted = 0;
    uint64_t scans = 0;
    uint64_t full_syncs = 0;
    uint64_t rewinds = 0;
  };

  enum class Disk {
    kNone,
    kQuiet,  // checkpoints are steps of the run
    kBusy,   // the checkpointer's thread runs continuously
  };

  // Adds what it does to `tally`, which must outlive it.
  ModelRun(uint64_t seed, Disk disk, Tally& tally);

  void Step();
  // Ends the run: lets the replica catch up, and compares everything once more.
  void Finish();

  // The first difference that was found, and its step; empty if there was none.
  const std::string& violation() const { return violation_; }

 private:
  using Answer = absl::StatusOr<std::vector<MutationResult>>;

  // A scan in progress, and the keys that it still has to return.
  struct Scanning {
    ScanOptions request;
    std::set<std::string, std::less<>> missing;
  };

  // A key that a transaction has watched, and what the model had then.
  struct Watching {
    std::string key;
    int database = 0;
    KeyWatch watch = {};
    uint64_t index = 0;
    uint64_t version = 0;
    uint8_t physical = 0;
  };

  std::string Compare(const Engine& replica) const override;
  void WriteAnything(Engine& replica) override;

  bool Open();
  void Check(const std::string& what, std::string wrong);

  void Mutate();
  Answer Done(const Mutation& mutation);
  void MutateMany();
  void Transact();
  void Watch();
  void CompareMessages(uint64_t index);
  void FlushDatabases();
  void SwapDatabases();
  void MoveGate();
  void DeleteExpired();
  void Evict();
  // Applies to the model what the engine has deleted by itself.
  void FollowDeletions(bool evicts = false);
  void ReadOne();
  void ReadMany();
  void ReadRandomKey();
  void ScanSome();
  void Maintain();
  void Crash();

  int64_t now_ms() const { return clock_.Wall().ms; }
  const ModelEntry* Find(int database, std::string_view key) const {
    return model_.Find(database, key, now_ms());
  }

  Random random_;
  ManualClock clock_;
  const EngineOptions options_;
  std::shared_ptr<MemoryDisk> disk_;  // null: in memory only
  std::unique_ptr<Engine> engine_;
  ModelStore model_;
  MutationMaker maker_;
  std::unique_ptr<ModelReplica> replica_;
  std::optional<Scanning> scanning_;
  std::optional<Watching> watching_;
  uint64_t step_ = 0;
  std::string violation_;
  Tally& tally_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_RUN_H_
