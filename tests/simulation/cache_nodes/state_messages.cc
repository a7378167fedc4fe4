#include "tests/simulation/cache_nodes/state_messages.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "engine/log/change_filter.h"

namespace vigil::simulation {

void StateMessages::Publish(Pod& pod) {
  if (!pod.inner()) return;
  const std::string text = absl::StrCat("message ", ++published_);
  const auto done = [this, text, lineage = pod.lineage()](const absl::StatusOr<Outcome>& answer) {
    if (absl::IsInvalidArgument(answer.status()))
      fail_("a message is refused: " + answer.status().ToString());
    if (answer.ok()) Note({lineage, answer->receipt.index}, text);
  };
  std::ignore = pod.Begin(
      internal::PublishRequest("news", text, {.ack = internal::kOfferedAck}).command(), done);
}

void StateMessages::Receive(Pod& pod) {
  if (!pod.inner()) return;
  const replication::LogFacts facts = pod.node().member().log_facts();
  if (facts.replacing) return;
  const engine::Engine& engine = pod.node().engine();
  const uint64_t end = std::min(facts.commit, engine.last_index());
  Subscriber& subscriber = subscribers_[&pod];
  if (subscriber.inner_node != pod.node().starts()) subscriber = {pod.node().starts(), end + 1};
  for (; subscriber.next <= end; ++subscriber.next) {
    const auto record = engine.ReadLog(subscriber.next, 1);
    if (!record.ok() || record->first == 0) continue;  // The application would be told of a gap.
    engine::DatabaseNumbers numbers;
    const auto messages =
        engine::FilterChanges(*record, subscriber.next,
                              {.kinds = static_cast<uint32_t>(ChangeKind::kPublished)}, numbers);
    if (!messages.ok()) return fail_("messages: " + messages.status().ToString());
    if (!messages->empty()) ++world_.faults["message_received"];
    Note({pod.lineage(), subscriber.next},
         messages->empty() ? "" : std::string(messages->front().value));
  }
}

void StateMessages::Note(const Place& place, const std::string& text) {
  const std::string& known = texts_.emplace(place, text).first->second;
  if (known != text)
    fail_(absl::StrCat("index ", place.second, " has had both '", known, "' and '", text, "'"));
  if (!text.empty() && places_.emplace(text, place).first->second != place)
    fail_(absl::StrCat("'", text, "' was published twice"));
}

}  // namespace vigil::simulation
