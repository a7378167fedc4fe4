// CollectionRun: random calls on the collections of an engine, beside a replica with another hash
// seed. Answers and effects are compared with a ReferenceStore, and cells and reports with a
// LogMirror. No engine has threads, so a run depends only on its seed.
#ifndef VIGIL_TESTS_ENGINE_MODEL_COLLECTION_RUN_H_
#define VIGIL_TESTS_ENGINE_MODEL_COLLECTION_RUN_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/transaction/transaction.h"
#include "tests/engine/model/model_replica.h"
#include "tests/support/collections/call_maker.h"
#include "tests/support/collections/log_mirror.h"
#include "tests/support/collections/reference_store.h"

namespace vigil::engine {

class CollectionRun final : private ModelReplica::Model {
 public:
  // How often something has happened. A rule counts when it changes anything.
  using Tally = std::map<std::string, uint64_t>;

  CollectionRun(uint64_t seed, Tally& tally);
  // Returns the first difference; empty: there was none.
  std::string Run(int steps);

 private:
  // A part of a write, and what the engine has answered.
  struct Act {
    enum Kind { kCall, kFlush, kSwap } kind;
    MadeCall call;
    absl::StatusOr<MutationResult> result = MutationResult{};
  };
  using Acts = std::vector<Act>;

  std::string Compare(const Engine& replica) const override;
  void WriteAnything(Engine& replica) override;

  void Open();
  void Step();
  void Check(const std::string& what, const std::string& wrong);
  Acts MakeActs(bool whole_databases);
  // As one transaction, which `then` ends. It adds their keys to the scope.
  static absl::StatusOr<uint64_t> Perform(Acts& acts, Engine& engine, TransactionScope scope,
                                          TransactionBody then);
  void CallOne();
  void Transact();
  void Propose();
  // Follows a write whose record, if it has one, is `index`.
  void Judge(const Acts& acts, WallTime ran_at, const absl::StatusOr<uint64_t>& index);
  void FollowLog(uint64_t last, const std::string& what = "the log");
  LogMirror MirrorAt(uint64_t index) const;
  void KeepHouse();
  void Crash();

  Random random_;
  ManualClock clock_;
  CallMaker maker_{random_, 0, 1};
  const std::shared_ptr<MemoryDisk> disk_;
  const EngineOptions options_;
  std::unique_ptr<Engine> engine_;
  ModelReplica replica_;
  std::vector<std::string> log_;
  LogMirror mirror_;
  Forest forest_{RawCells()};  // of mirror_
  std::string violation_;
  Tally& tally_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_COLLECTION_RUN_H_
