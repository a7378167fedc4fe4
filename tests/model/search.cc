#include "tests/model/search.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "tests/model/invariants.h"
#include "tests/model/rules/rules.h"
#include "tests/model/states.h"

namespace vigil::model {
namespace {

class Searcher {
 public:
  Searcher(const Model& model, size_t states_max) : model_(model), states_max_(states_max) {}

  Result Run() {
    State start = model_.Initial();
    prefix_ = Prefix(start);
    if (!prefix_.empty()) start = prefix_.back().second;
    start_ = start;
    states_.Insert(Normal(start), 0);
    size_t level_end = 1;
    for (Index i = 0; i < states_.size(); ++i) {
      if (i == level_end) {
        level_end = states_.size();
        ++result_.depth;
      }
      if (Expand(i)) return Finish();
      if (states_.size() > states_max_) return Finish();
    }
    result_.exhausted = true;
    return Finish();
  }

 private:
  // Sorts neighbouring nodes that every membership treats alike.
  State Normal(State state) const {
    const Scope& scope = model_.scope;
    for (int from = 0; from < scope.nodes;) {
      int to = from + 1;
      while (to < scope.nodes && scope.Alike(from, to)) ++to;
      state.Sort(from, to);
      from = to;
    }
    return state;
  }

  Violation Evaluate(const State& state) const {
    const Violation violation = Check(model_, state);
    if (violation != Violation::kNone || !model_.scope.progress) {
      return violation;
    }
    return CanGoOn(model_, state) ? Violation::kNone : Violation::kNoWayOn;
  }

  // The steps that the scope begins with.
  std::vector<Moves::Move> Prefix(const State& start) const {
    std::vector<Moves::Move> done;
    State at = start;
    for (const Step& step : model_.scope.prefix) {
      Moves moves;
      AddMoves(model_, at, moves);
      const auto move = std::find_if(moves.all().begin(), moves.all().end(),
                                     [&](const Moves::Move& each) { return each.first == step; });
      assert(move != moves.all().end());  // else the scope's prefix is wrong
      done.push_back(*move);
      at = move->second;
    }
    return done;
  }

  // True: it has found a violation.
  bool Expand(Index i) {
    moves_.clear();
    const State from = states_[i];
    AddMoves(model_, from, moves_);
    for (const Moves::Move& move : moves_.all()) {
      if (!states_.Insert(Normal(move.second), i)) continue;
      result_.violation = Evaluate(move.second);
      if (result_.violation == Violation::kNone) continue;
      ++result_.depth;
      result_.trace = Replay(states_.PathTo(static_cast<Index>(states_.size() - 1)));
      return true;
    }
    return false;
  }

  // The same path, with one name for each node. The states in `path` are sorted, so node B of one
  // state may be C in the next.
  std::vector<Moves::Move> Replay(const std::vector<State>& path) const {
    std::vector<Moves::Move> trace = prefix_;
    State at = start_;
    for (size_t i = 1; i < path.size(); ++i) {
      Moves moves;
      AddMoves(model_, at, moves);
      const auto move =
          std::find_if(moves.all().begin(), moves.all().end(),
                       [&](const Moves::Move& each) { return Normal(each.second) == path[i]; });
      trace.push_back(*move);
      at = move->second;
    }
    return trace;
  }

  Result Finish() {
    result_.states = states_.size();
    result_.depth += static_cast<int>(prefix_.size());
    return std::move(result_);
  }

  const Model& model_;
  const size_t states_max_;
  States<State> states_;
  Moves moves_;
  std::vector<Moves::Move> prefix_;
  State start_;
  Result result_;
};

}  // namespace

Result Search(const Model& model, size_t states_max) { return Searcher(model, states_max).Run(); }

}  // namespace vigil::model
