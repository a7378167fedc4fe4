// Observer: a sentinel without data or vote. It watches any number of groups,
// answers who is master, and reports what happens. The groups do not depend on it,
// and a read-only secret is enough.
//
//   vigil::Observer observer;
//   absl::Status watching = observer.Watch({.addresses = {"shop-a.internal:7001"},
//                                           .group = "shop",
//                                           .on_event = Print});
//   ...
//   absl::StatusOr<vigil::TopologyNode> master = observer.Master("shop");
//
// It has a Client for each group (client.h), whose callbacks run as they do there.
// Those of different groups may run at the same time.
//
// Thread-safety: all methods may be called from any thread. In a callback, do not
// destroy the observer, or Forget the callback's own group.
#ifndef VIGIL_OBSERVER_H_
#define VIGIL_OBSERVER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/client.h"

namespace vigil {
struct ObservedGroups;
}

#pragma GCC visibility push(default)
namespace vigil {

class Observer {
 public:
  Observer();
  ~Observer();
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;

  // Begins to watch options.group. Does not wait: the group may be down.
  //   kInvalidArgument  it is empty, or as for Client::Connect
  //   kAlreadyExists    it is watched already
  [[nodiscard]] absl::Status Watch(const ClientOptions& options);
  // Returns false if the group was not watched. Its callbacks end with the last
  // pointer to its client.
  bool Forget(const std::string& group);
  std::vector<std::string> groups() const;  // ordered

  // Topology::master, even if this process cannot reach it. Does not wait.
  //   kNotFound     the group is not watched
  //   kUnavailable  no master is known; the message says why
  absl::StatusOr<TopologyNode> Master(const std::string& group) const;
  // For the whole topology, the status of a node, and changes. Null: the group is
  // not watched.
  std::shared_ptr<Client> client(const std::string& group) const;

 private:
  ObservedGroups* const groups_;  // owned
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_OBSERVER_H_
