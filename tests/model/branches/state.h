// State: a group that may split into branches, as one value.
//
// All records that were ever written form a tree, and a log is the path to one of them. Each record
// also stands for a client's write.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_STATE_H_
#define VIGIL_TESTS_MODEL_BRANCHES_STATE_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <type_traits>
#include <utility>

namespace vigil::model::branches {

inline constexpr int kNodes = 4;
// Bit i is node i.
using Nodes = uint8_t;
// Bit i is the first identity of node i, and bit kNodes + i the one after its wipe.
using Identities = uint8_t;
// number * kLeaders + the leader's bit in Identities; 0: none.
using Epoch = uint16_t;
inline constexpr int kLeaders = 2 * kNodes;

inline bool Has(Nodes set, int node) { return set >> node & 1; }
inline Nodes NodesOf(Identities set) { return (set | set >> kNodes) & ((1 << kNodes) - 1); }
inline bool IsCommitQuorum(uint8_t members, uint8_t set) {
  return 2 * std::popcount<uint8_t>(members & set) > std::popcount(members);
}
inline bool IsFenceQuorum(uint8_t members, uint8_t set) {
  return !IsCommitQuorum(members, static_cast<uint8_t>(~set));
}

enum class Violation : uint8_t {
  kNone,
  kStrictBranch,
  kMutualYield,
  kQuorumOverwritten,
  kOlderTakeoverWins,
  kLostWrite,
  kTwoContents,
  kStrictWriteDropped,
  kVoterLeftBehind,
};

// As replication::Mode.
enum class Mode : uint8_t { kStrict, kChanging, kAvailable };

struct Branch {
  Epoch recovery = 0;  // Configuration::recovery
  Epoch leap = 0;      // History::last_leap
  friend bool operator==(const Branch&, const Branch&) = default;
};

struct Record {
  Branch branch;
  Epoch epoch = 0;
  uint8_t index = 0;
  uint8_t parent = 0;  // in State::records
  Identities members = 0;
  bool committed = false;
  bool excused = false;  // an election has announced that it may be missing
  Mode mode = Mode::kStrict;

  std::pair<Epoch, int> position() const { return {epoch, index}; }
};

struct Node {
  Epoch promise = 0;  // of a master: its epoch
  Identities identity = 0;
  uint8_t last = 0;  // in State::records
  bool master = false;
  bool formed = false;
  bool lacks_configuration = false;
  // From now on the steady nodes reach each other, and have no faults. They are a master and its
  // quorum: "the side that kept its quorum".
  bool steady = false;
};

// How often each event may still happen.
struct Budget {
  uint8_t writes = 0;
  uint8_t changes = 0;
  uint8_t elections = 0;
  uint8_t takeovers = 0;
  uint8_t provisionals = 0;
  uint8_t power_cuts = 0;
  uint8_t wipes = 0;
  uint8_t steady_sides = 0;
  uint8_t mode_records = 0;
  uint8_t padding = 0;
};

struct State {
  std::array<Record, 10> records{};  // [0] is the empty log
  std::array<Node, kNodes> nodes{};
  Budget left;
  uint8_t size = 0;  // of records
  uint8_t time = 0;
  // The master that the witnesses name to the steady nodes.
  Identities witnessed = 0;
  Violation violation = Violation::kNone;

  const Record& LastOf(int node) const { return records[nodes[node].last]; }
  // Whether the log that ends with `last` has `record`.
  bool Holds(int last, int record) const {
    while (last > record) last = records[last].parent;
    return last == record;
  }
  // Whether `master` has committed a record of its epoch.
  bool HasCommitted(int master) const {
    return std::ranges::any_of(records, [&](const Record& record) {
      return record.committed && record.epoch == nodes[master].promise;
    });
  }
  Epoch HighestPromise(Nodes among) const {
    Epoch highest = 0;
    for (int i = 0; i < kNodes; ++i) {
      if (Has(among, i)) highest = std::max(highest, nodes[i].promise);
    }
    return highest;
  }
  template <typename Condition>
  Nodes Where(Nodes among, Condition condition) const {
    Nodes found = 0;
    for (int i = 0; i < kNodes; ++i) {
      if (Has(among, i) && condition(i)) found |= 1 << i;
    }
    return found;
  }
  Identities IdentitiesOf(Nodes set) const {
    Identities found = 0;
    for (int i = 0; i < kNodes; ++i) {
      if (Has(set, i)) found |= nodes[i].identity;
    }
    return found;
  }

  friend bool operator==(const State& a, const State& b) {
    return std::memcmp(&a, &b, sizeof(State)) == 0;
  }
  template <typename H>
  friend H AbslHashValue(H h, const State& s) {
    return H::combine_contiguous(std::move(h), reinterpret_cast<const unsigned char*>(&s),
                                 sizeof(s));
  }
};

// Compared and hashed as bytes.
static_assert(std::has_unique_object_representations_v<State>);

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_STATE_H_
