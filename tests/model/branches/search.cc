#include "tests/model/branches/search.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/model/branches/invariants.h"
#include "tests/model/branches/rules.h"
#include "tests/model/states.h"

namespace vigil::model::branches {
namespace {

std::string Letters(int identities) {
  std::string text;
  for (int i = 0; i < kLeaders; ++i) {
    if ((identities >> i & 1) == 0) continue;
    text += static_cast<char>('A' + i % kNodes);
    if (i >= kNodes) text += '\'';
  }
  return text;
}

// Empty if there is no such epoch.
std::string Labelled(const char* label, Epoch epoch) {
  if (epoch == 0) return "";
  return absl::StrCat(label, epoch / kLeaders, Letters(1 << epoch % kLeaders));
}

std::string TraceOf(const Model& model, const std::vector<State>& path) {
  std::string text;
  for (size_t i = 1; i < path.size(); ++i) {
    const std::vector<Move> moves = MovesOf(model, path[i - 1]);
    const Move& move = *std::ranges::find(moves, path[i], &Move::next);
    absl::StrAppend(&text, "  ", i, " ", Letters(1 << move.node), " ", std::string(move.does), " ",
                    Letters(move.others), "\n", ToString(move.next));
  }
  return text;
}

}  // namespace

Result Search(const Model& model, size_t states_max) {
  States<State> states;
  states.Insert(Initial(model.scope), 0);
  Result result;
  Index i = 0;
  for (; i < states.size() && states.size() <= states_max && result.violation == Violation::kNone;
       ++i) {
    for (const Move& move : MovesOf(model, states[i])) {
      if (states.Insert(move.next, i)) result.violation = Check(model, move.next);
      if (result.violation != Violation::kNone) break;
    }
  }
  const std::vector<State> path = states.PathTo(static_cast<Index>(states.size() - 1));
  result.exhausted = i == states.size();
  result.states = states.size();
  result.depth = static_cast<int>(path.size() - 1);
  if (result.violation != Violation::kNone) result.trace = TraceOf(model, path);
  return result;
}

std::string ToString(const State& state) {
  std::string text;
  for (const Node& node : state.nodes) {
    if (node.identity == 0) break;
    const Record& last = state.records[node.last];
    absl::StrAppend(&text, "        ", Letters(node.identity));
    if (node.last != 0) {
      absl::StrAppend(&text, Labelled(" at ", last.epoch), ":", last.index, " of ",
                      Letters(last.members), Labelled(", recovery ", last.branch.recovery),
                      Labelled(", leap ", last.branch.leap));
    }
    absl::StrAppend(&text, Labelled(" | promise ", node.promise), node.master ? " | master" : "",
                    node.formed ? "\n" : " | unformed\n");
  }
  return text;
}

}  // namespace vigil::model::branches
