#include "tests/engine/model/model_replica.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/engine/model/model_mutations.h"
#include "tests/support/mutation.h"

namespace vigil::engine {
namespace {

std::string Wrong(const char* what, const absl::Status& s) {
  return s.ok() ? "" : absl::StrCat("replica: ", what, ": ", s.ToString());
}

}  // namespace

ModelReplica::ModelReplica(const EngineOptions& options, bool on_disk, const ManualClock& clock,
                           Random& random, Model& model)
    : options_(options),
      clock_(clock),
      random_(random),
      model_(model),
      disk_(on_disk ? std::make_shared<MemoryDisk>(random.Next()) : nullptr) {
  Open();
}

std::string ModelReplica::Open() {
  auto engine = Engine::Open(options_, disk_ ? std::make_unique<MemoryStorage>(disk_) : nullptr,
                             clock_, nullptr);
  if (!engine.ok()) return Wrong("open", engine.status());
  engine_ = *std::move(engine);
  return "";
}

std::string ModelReplica::Step(const Engine& master) {
  switch (random_.Uniform(30)) {
    case 0:
      if (rewinding_ || iterator_ != nullptr)
        return absl::IsUnavailable(engine_->Checkpoint()) || !disk_ ? ""
                                                                    : "a checkpoint during a sync";
      return Wrong("checkpoint", engine_->Checkpoint());
    case 1:
      return Wrong("sync", engine_->Sync());
    case 2:
      return engine_->DeleteExpired() == 0 ? "" : "a replica deleted keys";
    case 3:
      return disk_ ? Crash() : "";
    case 4:
      return BeginSync(master);
    case 5:
    case 6:
      return Compare();
    case 7:
      Diverge();
      return "";
    default:
      return GoOn(master);
  }
}

std::string ModelReplica::CatchUp(const Engine& master) {
  while (engine_->last_index() < master.last_index() || common_ || iterator_) {
    if (std::string wrong = GoOn(master); !wrong.empty()) return wrong;
  }
  return Compare();
}

std::string ModelReplica::GoOn(const Engine& master) {
  if (rewinding_) return StepOfRewind(master);
  return iterator_ != nullptr ? StepOfSync(master) : Follow(master);
}

std::string ModelReplica::Compare() const {
  if (follower() == nullptr) return "";
  const uint64_t index = engine_->last_index();
  const std::string wrong = model_.Compare(*engine_);
  return wrong.empty() ? "" : absl::StrCat("replica at ", index, ": ", wrong);
}

std::string ModelReplica::Crash() {
  DropSync();
  const uint64_t last = engine_->last_index();
  uint64_t kept = last;
  switch (random_.Uniform(3)) {
    case 0:
      // Its latest writes may not have reached the disk yet.
      kept = engine_->persisted_index();
      disk_->Kill();
      break;
    case 1:
      kept = engine_->durable_index();
      disk_->PowerCut(random_.Uniform(disk_->unsynced_writes() + 1));
      break;
    default:  // a clean restart
      break;
  }
  engine_.reset();
  if (std::string wrong = Open(); !wrong.empty()) return wrong;
  const uint64_t now = engine_->last_index();
  if (now < kept || now > last) {
    return absl::StrCat("replica: after a crash its log ends at ", now, "; it had ", last,
                        ", and was to keep ", kept);
  }
  if (common_ && now <= *common_) common_.reset();  // the tail was lost
  return Compare();
}

// --- By the log

std::string ModelReplica::Follow(const Engine& master) {
  if (common_) return Resync(master);
  const auto slice = master.ReadLog(engine_->last_index() + 1, 1 + random_.Uniform(20'000));
  if (absl::IsOutOfRange(slice.status())) return BeginSync(master);
  if (!slice.ok()) return Wrong("ReadLog", slice.status());
  if (slice->first == 0) return "";
  return Wrong("Apply", engine_->Apply(slice->records));
}

void ModelReplica::MasterStops() { DropSync(); }

void ModelReplica::MasterReturns(uint64_t last) {
  if (engine_->last_index() > last) DivergedAbove(last);
}

void ModelReplica::DivergedAbove(uint64_t common) {
  common_ = std::min(common, common_.value_or(common));
}

// --- By a rewind

// The replica acts as a master for a while.
void ModelReplica::Diverge() {
  DropSync();
  const uint64_t before = engine_->last_index();
  engine_->OpenGate({});
  for (uint64_t left = random_.Uniform(30); left > 0; --left) model_.WriteAnything(*engine_);
  if (random_.Uniform(8) == 0)
    Flush(*engine_, {static_cast<int>(random_.Uniform(MutationMaker::kDatabases))},
          MonoTime::InfiniteFuture())
        .IgnoreError();
  engine_->CloseGate();
  if (engine_->last_index() > before) DivergedAbove(before);
}

std::string ModelReplica::Resync(const Engine& master) {
  return random_.Uniform(8) == 0 ? BeginSync(master) : BeginRewind(master);
}

std::string ModelReplica::BeginRewind(const Engine& master) {
  if (!master.ReadLog(*common_ + 1, 1).ok()) return BeginSync(master);
  auto keys = engine_->BeginRewind(*common_, 1 + random_.Uniform(1000));
  // Not possible with a flush in the tail, or if a snapshot has seen the tail.
  if (!keys.ok()) return BeginSync(master);
  keys_ = *std::move(keys);
  staged_ = *common_;
  rewinding_ = true;
  return "";
}

std::string ModelReplica::StepOfRewind(const Engine& master) {
  if (!keys_.empty()) {
    absl::Status staged;
    const absl::Status found =
        master.LookUp(keys_.back(), 1 + random_.Uniform(2000), [&](const std::string& some) {
          staged = engine_->StageEntries(some);
          return staged.ok();
        });
    keys_.pop_back();
    if (absl::IsResourceExhausted(staged)) return BeginSync(master);
    return Wrong("LookUp", found) + Wrong("StageEntries of a rewind", staged);
  }
  // Stage the whole log: the entries may be as new as its end.
  while (rewinding_ && staged_ < master.last_index()) {
    if (std::string wrong = StageLog(master, 100'000); !wrong.empty()) return wrong;
  }
  if (!rewinding_) return "";  // the log was cut, and a full sync has begun
  rewinding_ = false;
  ++rewinds_;
  common_.reset();
  return Wrong("CommitStaging of a rewind",
               engine_->CommitStaging({{"lineage", absl::StrCat(staged_)}}));
}

// --- By a full sync

void ModelReplica::DropSync() {
  iterator_.reset();
  held_back_.clear();
  snapshot_done_ = false;
  rewinding_ = false;
  keys_.clear();
  engine_->DropStaging();
  while (engine_->loading()) std::this_thread::yield();
}

std::string ModelReplica::BeginSync(const Engine& master) {
  DropSync();
  iterator_ = master.NewSnapshotIterator();
  staged_ = iterator_->begin_index();
  absl::Status begun = engine_->BeginStaging(staged_);
  // In half of the syncs the old data are unloaded, as in a repair.
  if (begun.ok() && random_.Uniform(2) == 0) begun = engine_->QuarantineDamagedData();
  return Wrong("BeginStaging", begun);
}

std::string ModelReplica::StepOfSync(const Engine& master) {
  switch (random_.Uniform(5)) {
    case 0:
      return StageLog(master, 1 + random_.Uniform(10'000));
    case 1:
    case 2: {
      std::string some = iterator_->Next(1 + random_.Uniform(2000));
      snapshot_done_ = iterator_->done();
      if (!some.empty()) held_back_.emplace_back(std::move(some), iterator_->floor());
      return "";
    }
    default: {
      if (held_back_.empty()) return snapshot_done_ ? FinishSync(master) : "";
      const auto [some, floor] = std::move(held_back_.front());
      held_back_.pop_front();
      return Wrong("StageEntries", engine_->StageEntries(some, floor));
    }
  }
}

std::string ModelReplica::StageLog(const Engine& master, size_t bytes_max) {
  const auto slice = master.ReadLog(staged_ + 1, bytes_max);
  // The master has cut its log meanwhile: begin again.
  if (absl::IsOutOfRange(slice.status())) return BeginSync(master);
  if (!slice.ok()) return Wrong("ReadLog", slice.status());
  if (slice->first == 0) return "";
  staged_ = slice->last;
  const absl::Status staged = engine_->StageLog(slice->records);
  // It may be too much for a rewind.
  if (absl::IsResourceExhausted(staged)) return BeginSync(master);
  return Wrong("StageLog", staged);
}

std::string ModelReplica::FinishSync(const Engine& master) {
  while (iterator_ != nullptr && snapshot_done_ && staged_ < master.last_index()) {
    if (std::string wrong = StageLog(master, 100'000); !wrong.empty()) return wrong;
  }
  if (!snapshot_done_) return "";  // the full sync began again
  iterator_.reset();
  snapshot_done_ = false;
  ++full_syncs_;
  common_.reset();
  return Wrong("CommitStaging", engine_->CommitStaging({{"lineage", absl::StrCat(staged_)}}));
}

}  // namespace vigil::engine
