#include "vigil/observer.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/mutex.h"

namespace vigil {

// A client is destroyed under no lock: it waits for its callbacks, which may call
// the observer.
struct ObservedGroups {
  Mutex mu;
  std::map<std::string, std::shared_ptr<Client>> clients ABSL_GUARDED_BY(mu);
};

Observer::Observer() : groups_(new ObservedGroups) {}

Observer::~Observer() {
  for (const std::string& group : groups()) Forget(group);
  delete groups_;
}

absl::Status Observer::Watch(const ClientOptions& options) {
  if (options.group.empty())
    return absl::InvalidArgumentError(
        "group is ''; allowed: the name of a group");
  // Under the lock, so that the first callback finds its group. It does not wait.
  MutexLock lock(groups_->mu);
  if (groups_->clients.contains(options.group))
    return absl::AlreadyExistsError(
        absl::StrCat("'", options.group, "' is watched already"));
  auto connected = Client::Connect(options, absl::ZeroDuration());
  if (connected.ok())
    groups_->clients.emplace(options.group, *std::move(connected));
  return connected.status();
}

bool Observer::Forget(const std::string& group) {
  const std::shared_ptr<Client> last = client(group);
  MutexLock lock(groups_->mu);
  const auto it = groups_->clients.find(group);
  if (it == groups_->clients.end() || it->second != last) return false;
  groups_->clients.erase(it);
  return true;
}

std::vector<std::string> Observer::groups() const {
  MutexLock lock(groups_->mu);
  std::vector<std::string> names;
  for (const auto& each : groups_->clients) names.push_back(each.first);
  return names;
}

std::shared_ptr<Client> Observer::client(const std::string& group) const {
  MutexLock lock(groups_->mu);
  const auto it = groups_->clients.find(group);
  return it == groups_->clients.end() ? nullptr : it->second;
}

absl::StatusOr<TopologyNode> Observer::Master(const std::string& group) const {
  // Not through client(): a callback must not come to hold the last pointer.
  MutexLock lock(groups_->mu);
  const auto it = groups_->clients.find(group);
  if (it == groups_->clients.end())
    return absl::NotFoundError(absl::StrCat("'", group, "' is not watched"));
  const Topology topology = it->second->topology();
  if (const TopologyNode* master = topology.Find(topology.master))
    return *master;
  return absl::UnavailableError(
      absl::StrCat("'", group, "' has no master: ", topology.obstacle));
}

}  // namespace vigil
