// EngineGroup: Replicators with real engines on in-memory disks, connected by an in-process
// network. The test acts as their sentinel: it fences, promotes, and tells replicas whom to follow.
// It always waits for a condition, with a deadline.
#ifndef VIGIL_TESTS_REPLICATION_ENGINE_GROUP_H_
#define VIGIL_TESTS_REPLICATION_ENGINE_GROUP_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "tests/support/fakes/memory_storage.h"
#include "vigil/testing/in_process_transport.h"

namespace vigil::replication {

struct GroupOptions {
  int members = 3;
  Options replication = {.heartbeat = absl::Milliseconds(10)};
  // A flush locks all shards at once, and ThreadSanitizer supports 64 locks per thread.
  engine::EngineOptions engine{.shards = 16};
  bool without_disk = false;
  bool watched = true;  // see Replicator::Start
  // The parent of the nodes' folders for dropped writes; empty: in memory.
  std::string folder;
};

// A small log in memory and none on disk, so that a replica that was away needs a full sync; and
// small messages, so that the sync needs many of them.
GroupOptions LittleLog();

// No master considers itself isolated, however slow a loaded machine is.
GroupOptions Patient();

// A callback of the replicator. It may be set while it is running.
template <typename... Arguments>
class Hook {
 public:
  void operator=(std::function<void(Arguments...)> hook) {
    MutexLock lock(mu_);
    hook_ = std::move(hook);
  }
  void operator()(Arguments... arguments) {
    MutexLock lock(mu_);
    if (hook_) hook_(arguments...);
  }

 private:
  Mutex mu_;
  std::function<void(Arguments...)> hook_ ABSL_GUARDED_BY(mu_);
};

class EngineGroup {
 public:
  struct Node {
    std::string name;
    std::string address;
    std::shared_ptr<engine::MemoryDisk> disk;
    std::unique_ptr<engine::Engine> engine;
    std::unique_ptr<Transport> port;
    std::unique_ptr<Replicator> replicator;
    Hook<> on_role;
    Hook<> on_log;
    Hook<> on_tick;
    Hook<std::string_view> on_attachment;
    Hook<> in_switch;  // of a rewind, before it is on disk
    // Set this before anything can be dropped. It is not called after Close().
    std::function<void(const DroppedReport&)> on_dropped;

    // Sets a key, and returns the index of the record.
    uint64_t Set(const std::string& key, const std::string& value);
    // Waits until the record at `index` is committed. Returns false after `timeout`, or if the
    // epoch in which it was written (by default the present one) ends.
    bool AwaitCommit(uint64_t index, absl::Duration timeout,
                     std::optional<Epoch> written_in = {}) const;
    ReplicatorStatus status() const { return replicator->status(); }
  };

  explicit EngineGroup(const GroupOptions& options = {});
  ~EngineGroup();

  Node& operator[](size_t i) { return *nodes_[i]; }
  InProcessNetwork& network() { return network_; }

  void Open(Node& node);
  void Close(Node& node);

  // Does what the leader of a failover would do. Fails the test if there is no answer.
  FenceReply Fence(Node& node, const Epoch& epoch);
  bool Promote(Node& node, const Epoch& epoch, const FenceReply& fenced, bool all_members = false);
  void Follow(Node& node, Node& master, const Epoch& epoch);
  // Fences all members, promotes the first, and makes the others its replicas.
  void Bootstrap();
  // Fences the nodes `alive`, promotes the one with the greatest position, and makes the others its
  // replicas. Returns the index of the new master.
  size_t FailOver(const Epoch& epoch, const std::vector<size_t>& alive = {1, 2});

  // Cuts the first of three nodes off from the others, and reconnects it.
  void Separate();
  void Join();

  // Waits until `condition` is true. Returns false after a generous deadline.
  bool Eventually(const std::function<bool()>& condition);
  // Waits until both have the same log, and have reported that: a newcomer is formed a moment after
  // it has the last record.
  bool AreLevel(Node& a, Node& b);

 private:
  const GroupOptions options_;
  const SystemClock clock_;
  Configuration members_;
  InProcessNetwork network_;
  Signal changed_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

}  // namespace vigil::replication

#endif  // VIGIL_TESTS_REPLICATION_ENGINE_GROUP_H_
