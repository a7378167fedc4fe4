#include "tests/model/cache/search.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/model/states.h"

namespace vigil::model::cache {
namespace {

std::string_view StaleAnswerIn(const Model& model, const State& state) {
  int least = state.own.sequence;
  for (const Record& record : state.node.records) {
    if (record.kind != Kind::kFill) least = std::max<int>(least, record.value.source);
  }
  for (const Answer& answer : AnswersIn(model, state)) {
    if (answer.value.source < least || answer.value.loaded_at < state.now) return answer.from;
  }
  return {};
}

std::string TraceOf(const Model& model, const std::vector<State>& path) {
  std::string text;
  for (size_t i = 1; i < path.size(); ++i) {
    const std::vector<Move> moves = MovesOf(model, path[i - 1]);
    const Move& move = *std::ranges::find(moves, path[i], &Move::next);
    const Position master = move.next.master.end(), node = move.next.node.end();
    absl::StrAppend(&text, "  ", i, " ", std::string(move.does), " | master ", master.epoch, "/",
                    master.index, ", node ", node.epoch, "/", node.index, "\n");
  }
  return text;
}

}  // namespace

Result Search(const Model& model) {
  States<State> states;
  states.Insert(Initial(model.scope), 0);
  for (Index i = 0; i < states.size(); ++i) {
    const std::string_view stale = StaleAnswerIn(model, states[i]);
    if (!stale.empty()) {
      const std::vector<State> path = states.PathTo(i);
      return {stale, states.size(), static_cast<int>(path.size() - 1), TraceOf(model, path)};
    }
    for (const Move& move : MovesOf(model, states[i])) states.Insert(move.next, i);
  }
  return {.states = states.size()};
}

}  // namespace vigil::model::cache
