// CoreTestValues: short functions for the tests of the cores. They create members "a", "b", "c",
// ..., epochs and histories, and search lists of actions.
#ifndef VIGIL_TESTS_REPLICATION_CORE_CORE_TEST_VALUES_H_
#define VIGIL_TESTS_REPLICATION_CORE_CORE_TEST_VALUES_H_

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/action.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/member_state.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

inline constexpr NodeId kLeader{0xAA};
inline constexpr Lineage kLineage{0x11};
inline constexpr uint64_t kNonce = 77;

inline NodeId IdOf(std::string_view name) {
  return NodeId{static_cast<uint64_t>(name[0] - 'a' + 1)};
}

inline Epoch E(uint64_t number, NodeId leader = kLeader) { return {number, leader}; }

// {{1, 1}, {3, 120}}: epoch 1 from index 1, epoch 3 from index 120.
inline History H(const std::vector<std::pair<uint64_t, uint64_t>>& entries) {
  std::vector<History::Entry> all;
  for (const auto& [number, first] : entries) all.push_back({E(number), first});
  return History(std::move(all));
}

// A configuration with members "a", "b", ..., as recorded in the log.
inline Configuration Group(int n) {
  Configuration group{.version = 1, .policy = Policy{}};
  for (int i = 0; i < n; ++i) {
    const std::string name(1, static_cast<char>('a' + i));
    group.members.push_back({name, name + ":1", IdOf(name)});
  }
  return group;
}

// A formed member of a group of three with this history and promise.
inline MemberState Formed(const std::string& name, const History& history, const Epoch& promise) {
  return {.group = "g",
          .name = name,
          .id = IdOf(name),
          .lineage = kLineage,
          .promise = promise,
          .history = history,
          .configurations = Group(3),
          .formed = true};
}

// A member that has never belonged to a group.
inline MemberState Fresh(const std::string& name) {
  Configuration names = Group(3);
  names.version = 0;
  for (Member& member : names.members) member.id = NodeId{};
  return {.group = "g", .name = name, .id = IdOf(name), .configurations = names};
}

// From the master of the last epoch of `history`, whose log ends at `target`.
inline Welcome WelcomeOf(const History& history, uint64_t from, uint64_t target,
                         bool full = false) {
  return {.epoch = history.last_epoch(),
          .lineage = kLineage,
          .history = history,
          .configurations = Group(3),
          .full = full,
          .from = from,
          .target = target,
          .nonce = kNonce};
}

inline MonoTime At(int64_t ms) { return MonoTime{} + absl::Milliseconds(ms); }

// The first action of type T, or null.
template <typename T>
const T* Find(const Actions& actions) {
  for (const Action& action : actions) {
    if (const T* found = std::get_if<T>(&action)) return found;
  }
  return nullptr;
}

template <typename T>
int Count(const Actions& actions) {
  int count = 0;
  for (const Action& action : actions) count += std::holds_alternative<T>(action);
  return count;
}

// Whether `actions` has an A, and before the first B.
template <typename A, typename B>
bool Precedes(const Actions& actions) {
  for (const Action& action : actions) {
    if (std::holds_alternative<A>(action)) return Find<B>(actions) != nullptr;
    if (std::holds_alternative<B>(action)) return false;
  }
  return false;
}

}  // namespace vigil::replication

#endif  // VIGIL_TESTS_REPLICATION_CORE_CORE_TEST_VALUES_H_
