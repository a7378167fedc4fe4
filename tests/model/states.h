// States: those that a search has found, in that order, each once.
#ifndef VIGIL_TESTS_MODEL_STATES_H_
#define VIGIL_TESTS_MODEL_STATES_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"

namespace vigil::model {

using Index = uint32_t;

template <typename State>
class States {
 public:
  States() : seen_(0, Hash{&all_}, Equal{&all_}) {}

  // False: the state was already found.
  bool Insert(const State& state, Index parent) {
    if (seen_.contains(state)) return false;
    all_.push_back(state);
    parents_.push_back(parent);
    seen_.insert(static_cast<Index>(all_.size() - 1));
    return true;
  }

  size_t size() const { return all_.size(); }
  const State& operator[](Index i) const { return all_[i]; }

  // The states that lead from the first one to number `i`.
  std::vector<State> PathTo(Index i) const {
    std::vector<State> path = {all_[i]};
    for (; i != 0; i = parents_[i]) path.push_back(all_[parents_[i]]);
    std::reverse(path.begin(), path.end());
    return path;
  }

 private:
  struct Hash {
    using is_transparent = void;
    const std::deque<State>* all;
    size_t operator()(Index i) const { return (*this)((*all)[i]); }
    size_t operator()(const State& s) const { return absl::Hash<State>{}(s); }
  };
  struct Equal {
    using is_transparent = void;
    const std::deque<State>* all;
    bool operator()(Index a, Index b) const { return a == b; }
    bool operator()(Index a, const State& b) const { return (*all)[a] == b; }
    bool operator()(const State& a, Index b) const { return a == (*all)[b]; }
  };

  std::deque<State> all_;
  std::vector<Index> parents_;
  absl::flat_hash_set<Index, Hash, Equal> seen_;
};

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_STATES_H_
