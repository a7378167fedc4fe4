// Host: the process of a node, as the parts that run in it see it.
#ifndef VIGIL_TESTS_SIMULATION_NODE_HOST_H_
#define VIGIL_TESTS_SIMULATION_NODE_HOST_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"

namespace vigil::simulation {

// How long a part of a process takes to run after it was woken.
inline constexpr absl::Duration kContextSwitch = absl::Microseconds(20);

class Host {
 public:
  virtual ~Host() = default;
  virtual const std::string& name() const = 0;
  virtual int machine() const = 0;
  virtual bool paused() const = 0;
  // Kills the process. Its parts do nothing any more, and are destroyed a moment later.
  virtual void Die(const std::string& why) = 0;
  // The process dies at a moment that is known to be dangerous; every second time its machine loses
  // its power, too. `when` names the moment.
  virtual void Crash(const std::string& when) = 0;
  virtual bool dead() const = 0;
  // Calls run() in this process after `delay`: not while the process is paused, and never once it
  // is dead.
  virtual void Post(absl::Duration delay, std::function<void()> run) = 0;

  // Returns `call` in a wrapper that does nothing once this process is dead.
  template <typename Argument>
  std::function<void(Argument)> Guarded(std::function<void(Argument)> call) {
    return [life = std::weak_ptr<bool>(life_), call = std::move(call)](Argument argument) {
      if (life.lock()) call(std::move(argument));
    };
  }

  // Notes the progress of the log for the checks. Call it before anyone else learns of that
  // progress.
  virtual void Observe() = 0;

  // --- What a part tells the other parts.
  virtual void OnRoleChanged() = 0;
  // Of the log: in memory, on disk or in the group.
  virtual void OnProgress() = 0;
  virtual void BeforeGateCloses() = 0;  // the last moment for a write
  virtual void OnDataReplaced() = 0;
  virtual void OnClaimed(const std::string& by) = 0;
  virtual void OnHandoverDrained() = 0;  // the first Fence is about to be sent

 protected:
  std::shared_ptr<bool> life_;  // null once the process is dead
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_HOST_H_
