// Outbox: where the parts of the core put their actions, in the order of execution.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_OUTBOX_H_
#define VIGIL_SENTINEL_FAILOVER_OUTBOX_H_

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "sentinel/detection/topology.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

class Outbox {
 public:
  explicit Outbox(const Options& options)
      : caller_{.group = options.group,
                .from = options.name,
                .id = options.id,
                .caches_only = options.caches_only} {}

  void SetLeap(const Epoch& leap) { caller_.leap = leap; }

  void AskFor(const Instance& to, uint64_t round, Question::Body body, absl::Duration timeout) {
    AskAt(to.name, to.dialled(), round, std::move(body), timeout);
    std::get<Ask>(actions_.back()).question.to = to.name;
  }
  // Asks whichever node has the address.
  void AskAt(const std::string& name, const std::string& address, uint64_t round,
             Question::Body body, absl::Duration timeout, bool all_listed = false) {
    Question question = caller_;
    question.body = std::move(body);
    actions_.push_back(Ask{name, address, round, std::move(question), timeout, all_listed});
  }
  void Announce(std::string name, std::string text) {
    actions_.push_back(sentinel::Announce{{std::move(name), std::move(text)}});
  }
  void Save(std::string bytes) { actions_.push_back(SaveState{std::move(bytes)}); }
  void Add(Action action) { actions_.push_back(std::move(action)); }

  std::vector<Action> Take() { return std::exchange(actions_, {}); }

 private:
  Question caller_;  // The sender's fields, which are copied into every question.
  std::vector<Action> actions_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_OUTBOX_H_
