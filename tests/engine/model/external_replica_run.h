// ExternalReplicaRun: an engine follows a SourceStream under crashes, beside a replica. No engine
// has threads, so a run depends only on its seed.
#ifndef VIGIL_TESTS_ENGINE_MODEL_EXTERNAL_REPLICA_RUN_H_
#define VIGIL_TESTS_ENGINE_MODEL_EXTERNAL_REPLICA_RUN_H_

#include <cstdint>
#include <memory>
#include <string>

#include "tests/engine/model/model_replica.h"
#include "tests/support/mutation.h"
#include "tests/support/source_stream.h"

namespace vigil::engine {

class ExternalReplicaRun final : private ModelReplica::Model {
 public:
  explicit ExternalReplicaRun(uint64_t seed) : random_(seed) { Open(); }

  // Returns the first difference; empty: there was none.
  std::string Run(int steps) {
    for (; steps > 0; --steps) {
      std::string wrong = Step();
      if (wrong.empty()) wrong = Check(*engine_);
      if (!wrong.empty()) return wrong;
    }
    return replica_.CatchUp(*engine_);
  }
  const ModelReplica& replica() const { return replica_; }

 private:
  static std::string Check(Engine& engine) {
    const auto [offset, defect] = SourceStream::Inspect(engine);
    return offset == engine.last_index() ? defect : "the records are not the commands";
  }
  std::string Compare(const Engine&) const override { return Check(*replica_.follower()); }
  void WriteAnything(Engine& replica) override { SourceStream::Advance(replica).IgnoreError(); }

  void Open() {
    engine_.reset();
    engine_ =
        Engine::Open(options_, std::make_unique<MemoryStorage>(disk_), clock_, nullptr).value();
    engine_->OpenGate({});
  }

  std::string Step() {
    const uint64_t kind = random_.Uniform(100);
    if (kind < 45) return replica_.Step(*engine_);
    if (kind < 50) return Intrude();
    if (kind < 51) return Crash();
    const absl::Status done = kind < 53   ? engine_->Checkpoint()
                              : kind < 58 ? engine_->Persist()
                                          : SourceStream::Advance(*engine_).status();
    return done.ok() ? "" : done.ToString();
  }

  // Neither a client, nor expiry, nor eviction may change an external replica.
  std::string Intrude() {
    if (engine_->external_replica_phase() == ExternalReplicaPhase::kOff) return "";
    EngineOptions full = options_;
    full.max_memory = 1;
    full.eviction = Eviction::kS3Fifo;
    engine_->SetOptions(full);
    engine_->DeleteExpired();
    engine_->SetOptions(options_);
    return Mutate(*engine_, {.key = "own"}, MonoTime{}).ok() ||
                   Flush(*engine_, {0}, MonoTime{}).ok()
               ? "a client has written"
               : "";
  }

  std::string Crash() {
    replica_.MasterStops();
    const bool kill = random_.Uniform(2) == 0;
    const uint64_t kept = kill ? engine_->persisted_index() : engine_->durable_index();
    if (kill) {
      disk_->Kill();
    } else {
      disk_->PowerCut(random_.Uniform(disk_->unsynced_writes() + 1));
    }
    Open();
    replica_.MasterReturns(engine_->last_index());
    return engine_->last_index() < kept ? "records are lost" : "";
  }

  Random random_;
  ManualClock clock_;
  const EngineOptions options_{.shards = 4, .background = false};
  const std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>(random_.Next());
  std::unique_ptr<Engine> engine_;
  ModelReplica replica_{options_, /*on_disk=*/true, clock_, random_, *this};
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_EXTERNAL_REPLICA_RUN_H_
