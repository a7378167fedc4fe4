// CacheClients: applications that read a source through two caches, on any nodes. The second cache
// has once_per_group. The source changes, and each change is followed by an invalidation or a Set.
//
// FreshValues checks the values. This class checks the rest:
//
//   - Without once_per_group, a call waits for loads only. So it calls its loader, and ends, in the
//     instant in which it began, or in which a load of one of its keys ended in its process.
//   - A call fails only with the loader's error, or when a load outlasts the call's time-out.
//   - A node that the newest master reports as in sync has applied each acknowledged invalidation
//     that this master has. FreshValues then allows that node no older value.
//   - After the healing, the living processes deliver all their invalidations, and then keep none.
//     Only a Set may be forgotten, and only with a warning.
//   - No oversized value reaches the log.
//   - A call gets no value of another CacheOptions::version.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_CACHE_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_CACHE_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/checks/fresh_values.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/world/clients.h"
#include "tests/simulation/world/in_sync_check.h"
#include "tests/simulation/world/world.h"
#include "vigil/internal/cache/loader_run.h"

namespace vigil::simulation {

class CacheClients {
 public:
  // They stop when the `others` do.
  CacheClients(World& world, std::vector<std::unique_ptr<Process>>& processes,
               const Clients& others)
      : world_(world), processes_(processes), others_(others) {}

  void Start();
  // REQUIRES: the group has healed.
  void CheckAtEnd();

 private:
  struct CacheShape;
  struct Call;
  // What the application in one process has.
  struct Application {
    Process& process;
    FreshValues::ProcessId id;
    uint32_t release = 0;  // The CacheOptions::version of `caches`.
    std::map<std::string, std::shared_ptr<const CacheRef>> caches = {};
    std::map<std::string, int> loads_running = {};    // by key
    std::map<std::string, MonoTime> load_ended = {};  // likewise, the last one
    // The end of the last load of each key and version.
    std::map<std::pair<std::string, uint64_t>, MonoTime> version_loaded = {};
    // For each key and release, the end of the first successful load after the last failed one.
    std::map<std::pair<std::string, uint32_t>, MonoTime> fails_until = {};
    // The node's epoch, and whether its data were unloaded, at the last look.
    std::pair<Epoch, bool> state = {};
  };

  void Next();
  // REQUIRES: the process is alive.
  Application& ApplicationIn(Process& process);
  void OpenCaches(Application& application);
  void FollowRollOut(Application& application, size_t position);
  const CacheShape& AnyCache();
  std::string AnyKey(const CacheShape& cache);

  void Read(Application& application, const CacheShape& cache, std::vector<std::string> keys);
  void Load(const Call& call, const std::vector<std::string>& keys,
            Done<internal::LoadedEntries> loaded);
  void LoadSinceStamp(Application& application);
  void OnAnswer(const Call& call, const absl::Status& status);
  void CheckInstant(const Call& call);
  MonoTime OverdueFor(const Call& call, size_t index, bool has_timed_out);

  void ChangeSource(Application& application);
  void ChangeSourceInBulk(Application& application);
  void ChangeSourceAndFlush(Application& application);
  // The invalidation of the key `name` of kCacheDatabase, if it is made now.
  FreshValues::Invalidation InvalidationOf(const Application& application, std::string_view name);
  std::function<void(const Receipt&)> OnSent(const Application& application,
                                             const Command& command);

  void OnWarning(const Application& application, const std::string& text);

  bool Await(const char* otherwise, absl::FunctionRef<bool()> done);
  void Fail(const Application& application, const std::string& what);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  const Clients& others_;
  FreshValues fresh_{[this](const Position& at) { return world_.checks.Excused(at); }};
  std::map<FreshValues::ProcessId, Application> applications_;
  std::map<std::string, uint64_t> source_;  // the version of each key
  InSyncCheck in_sync_{world_, processes_, "cache"};
  uint64_t steps_ = 0;
  bool has_healed_ = false;
  int64_t last_calls_ = 0;  // that began after the healing, and still run
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_CACHE_CLIENTS_H_
