#include "tests/simulation/cache_nodes/pod_clients.h"

#include <algorithm>
#include <tuple>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/shared_strings.h"
#include "vigil/internal/cache/hit_path.h"
#include "vigil/internal/cache/invalidating_write.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {
namespace {

constexpr char kPodCache[] = "c";
constexpr absl::Duration kPodStaleness = absl::Seconds(3);

// The first eight keys have a tag for each pair.
std::vector<std::string> TagsOfPodKey(size_t key) {
  if (key >= 8) return {};
  return {absl::StrCat("t", key / 2)};
}

}  // namespace

void PodClients::Start(Pod& pod) {
  const auto cache = std::make_shared<const CacheRef>(
      CacheRef{pod.service(),
               *pod.service()->Register(kPodCache),
               {.ttl = absl::Hours(1), .timeout = absl::Hours(1), .max_staleness = kPodStaleness},
               kSharedStrings});
  Next(applications_.emplace(&pod, Application{pod, cache}).first->second);
}

void PodClients::Next(Application& application) {
  application.pod.Post(world_.random.Between({}, absl::Milliseconds(400)), [this, &application] {
    if (!application.pod.alive() || application.pod.closing()) return;
    if (!rests_ && world_.random.Uniform(16) == 0) ChangeSource(application);
    if (!rests_) Read(application, world_.random.Uniform(kKeys));
    Next(application);
  });
}

// --- Reads

// As UntypedCache::BeginGet.
void PodClients::Read(Application& application, size_t key) {
  Pod& pod = application.pod;
  Call call{key, world_.scheduler.now(), application.invalidated[key], std::nullopt};
  if (pod.inner()) call.data = pod.node().member().branch();
  const auto parse = [this, &application, call](size_t, internal::FoundValue& value) {
    CheckValue(application, call, std::stoull(TextOf(value)));
    return true;
  };
  if (absl::Status unused; TryHit(*application.cache, pod, {absl::StrCat(key), parse}, unused))
    return;
  const auto load = [this, &application, key](const auto&, auto loaded) {
    Load(application, key, std::move(loaded));
  };
  const auto miss = std::make_shared<CacheCall>(application.cache, CacheCall::Request{parse, load});
  miss->AddKey(0, absl::StrCat(key)).IgnoreError();  // This is not inside a loader.
  miss->Begin([this, &pod](const absl::Status& status) {
    if (!status.ok() && pod.alive()) fail_("a call fails: " + status.ToString());
  });
}

void PodClients::Load(Application& application, size_t key, Done<internal::LoadedEntries> loaded) {
  Pod& pod = application.pod;
  const absl::Duration longest =
      world_.random.Uniform(8) == 0 ? absl::Seconds(15) : absl::Milliseconds(40);
  pod.Post(world_.random.Between(absl::Microseconds(1), longest),
           [this, &application, &pod, key, version = source_[key], starts = pod.node().starts(),
            loaded = std::make_shared<decltype(loaded)>(std::move(loaded))] {
             if (!pod.alive()) return;
             world_.faults["load_over_replacement"] += pod.node().starts() != starts;
             application.loaded_at[{key, version}] = world_.scheduler.now();
             internal::LoadedEntries entries;
             entries.push_back({absl::StrCat(version), {.tags = TagsOfPodKey(key)}});
             (*loaded)(std::move(entries));
           });
}

void PodClients::CheckValue(Application& application, const Call& call, uint64_t version) {
  ++world_.faults["cache_read"];
  if (version == source_[call.key]) return;
  const auto fail = [&](const std::string& after) {
    fail_(absl::StrCat("old value: ", application.pod.node().name(), " returns version ", version,
                       " of key ", call.key, " after ", after));
  };
  if (version < call.invalidated) return fail("its own invalidation");
  const MonoTime loaded_at = application.loaded_at[{call.key, version}];
  const auto& oks = ok_at_[call.key];
  for (auto ok = oks.upper_bound(version); ok != oks.end(); ++ok) {
    if (call.began - std::max(ok->second, loaded_at) > kPodStaleness)
      return fail("an OK and max_staleness");
  }
  for (const Binding& binding : bindings_) {
    if (binding.versions[call.key] <= version || binding.since > call.began) continue;
    // A call that began without a group may have ended in a group that the binding does not concern.
    if (call.data ? call.data->lineage != binding.lineage : application.attached_at >= call.began)
      continue;
    if (call.data && call.data->Holds(binding.record))
      return fail("the record at " + ToString(binding.record));
    if (call.began - std::max(binding.since, loaded_at) > kPodStaleness)
      return fail("max_staleness");
  }
}

// --- Invalidations

bool PodClients::Covers(std::string_view name, size_t key) {
  const std::string_view rest = name.substr(engine::CacheNameIn(name).size() + 1);
  return rest.empty() || rest == absl::StrCat(key) ||
         std::ranges::count(TagsOfPodKey(key), rest) > 0;
}

// As CacheHandle::BeginWrite.
void PodClients::ChangeSource(Application& application,
                              std::function<void(const absl::Status&)> done) {
  using engine::CacheScope;
  Pod& pod = application.pod;
  const size_t chosen = world_.random.Uniform(kKeys);
  std::string name = engine::CacheKeyOf(kPodCache, CacheScope::kEntry, absl::StrCat(chosen));
  if (const auto tags = TagsOfPodKey(chosen); !tags.empty() && world_.random.Uniform(2) == 0)
    name = engine::CacheKeyOf(kPodCache, CacheScope::kTag, tags[0]);
  if (world_.random.Uniform(64) == 0) name = application.cache->cache->clear_key;
  Versions versions = {};
  for (size_t key = 0; key < kKeys; ++key) {
    if (!Covers(name, key)) continue;
    versions[key] = application.invalidated[key] = ++source_[key];
    pod.Warn(absl::StrCat("invalidates key ", key, " for version ", source_[key]));
  }
  const auto write = std::make_shared<InvalidatingWrite>(*application.cache, name, nullptr);
  const auto end = [this, &pod, write, versions,
                    done](const absl::StatusOr<internal::Outcome>& outcome) {
    world_.faults["kept_invalidation"] += !write->End(outcome).ok();
    world_.faults["invalidation_before_attach"] += outcome.ok() && !pod.inner();
    if (outcome.ok()) OnOk(pod, versions);
    if (done) done(outcome.status());
  };
  if (const absl::Status refused = pod.CheckDeliverable(); !refused.ok()) return end(refused);
  std::ignore = pod.Begin({.rule = "cache.invalidate",
                           .key = {name, {engine::kCacheDatabase}},
                           .ack = pod.invalidation_ack(),
                           .timeout = internal::kFallbackTimeout},
                          end);
}

void PodClients::OnOk(const Pod& pod, const Versions& versions) {
  ++world_.faults[is_misled_ ? "ok_while_misled" : "ok_for_all_replicas"];
  if (is_misled_) return;
  if (lineages_.contains(pod.lineage()) && pod.lineage() != newest_)
    fail_("two groups: " + pod.node().name() + " says OK, although a newer group exists");
  for (size_t key = 0; key < kKeys; ++key) {
    if (versions[key] > 0) ok_at_[key][versions[key]] = world_.scheduler.now();
  }
}

void PodClients::WatchWrites(Pod& pod) {
  pod.node().caches().on_begin =
      [this, &pod](const Command& command) -> std::function<void(const Receipt&)> {
    if (command.key.database != engine::kCacheDatabase) return [](const Receipt&) {};
    Versions sent = {};
    ForEachKey(command, [&](const KeyName& name) {
      for (size_t key = 0; key < kKeys; ++key) {
        if (Covers(name.name, key)) sent[key] = source_[key];
      }
    });
    return [this, &pod, sent](const Receipt& receipt) {
      // A node learns its lineage only at the end of its first copy.
      const Lineage lineage = pod.lineage() ? pod.lineage() : LineageOf(EpochOf(receipt));
      bindings_.push_back({lineage, ToPosition(receipt), world_.scheduler.now(), sent});
    };
  };
}

// Returns zero if no pod with data is in `epoch` any longer.
Lineage PodClients::LineageOf(const Epoch& epoch) const {
  for (const auto& [pod, application] : applications_) {
    if (pod->lineage() && pod->node().member().view().epoch == epoch) return pod->lineage();
  }
  return {};
}

bool PodClients::HasDelivered(const Pod& pod) const {
  return applications_.at(&pod).cache->cache->local_invalidations.size() == 0;
}

void PodClients::CheckDelivered(const std::vector<Pod*>& pods) {
  for (const Pod* pod : pods) BindGroupOf(*pod, applications_.at(pod).invalidated);
  for (const Pod* pod : pods) ReadAll(*pod);
  newest_ = pods.front()->lineage();
  is_misled_ = false;
}

void PodClients::ReadAll(const Pod& pod) {
  for (size_t key = 0; key < kKeys && pod.alive(); ++key) Read(applications_.at(&pod), key);
}

void PodClients::BindGroupOf(const Pod& pod, const Versions& versions) {
  const Branch data = pod.node().member().branch();
  bindings_.push_back(
      {data.lineage, data.history.PositionAt(data.last), world_.scheduler.now(), versions});
}

// --- Replacements

void PodClients::BeforeAction(Pod& pod, const Formation::Action& action) {
  Application& application = applications_.at(&pod);
  if (std::holds_alternative<Formation::AttachCaches>(action)) OnAttached(application);
  if (std::holds_alternative<Formation::ReplaceNode>(action) && pod.inner())
    application.detached_at = world_.scheduler.now();
  if (std::holds_alternative<Formation::ClearCaches>(action)) {
    world_.Fault("clear_of_all_caches", pod.node().name());
    if (!application.last_lineage || application.last_lineage == pod.lineage())
      fail_(pod.node().name() + " clears the caches, but comes from no other lineage");
  }
}

void PodClients::OnAttached(Application& application) {
  Pod& pod = application.pod;
  const Lineage lineage = pod.lineage();
  const Lineage former = std::exchange(application.last_lineage, lineage);
  application.attached_at = world_.scheduler.now();
  if (lineages_.insert(lineage).second) newest_ = lineage;
  world_.faults["return_to_own_lineage"] += former == lineage;
  Versions brought = {};
  for (const Binding& binding : bindings_) {
    if (binding.lineage == former && binding.since <= application.detached_at)
      std::ranges::transform(brought, binding.versions, brought.begin(), std::ranges::max);
  }
  BindGroupOf(pod, brought);

  // Values from before the replacement are soon swept away, so all keys are read at once.
  pod.Post({}, [this, &pod] { ReadAll(pod); });
}

}  // namespace vigil::simulation
