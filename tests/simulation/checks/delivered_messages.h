// DeliveredMessages: checks that a subscriber gets, with a run of records, exactly the messages
// that clients have published in them on its channels, in order.
// (DeliveredChanges checks the runs.)
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_MESSAGES_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_MESSAGES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/log/change_filter.h"
#include "replication/protocol/position.h"

namespace vigil::simulation {

class DeliveredMessages {
 public:
  void OnPublished(const Position& at, const std::string& channel, const std::string& text) {
    published_[at] = {channel, text};
  }

  // A subscriber to the channels that begin with `prefix` got `messages` for the records from
  // `first` to `last`.
  std::string OnDelivered(const std::vector<engine::ChangeView>& messages,
                          const std::string& prefix, const History& history, uint64_t first,
                          uint64_t last) const {
    auto got = messages.begin();
    for (uint64_t i = first; i <= last; ++i) {
      const auto due = published_.find(history.PositionAt(i));
      if (due == published_.end() || !due->second.channel.starts_with(prefix)) continue;
      if (got == messages.end() || got->index != i || got->key != due->second.channel ||
          got->value != due->second.text) {
        return absl::StrCat("messages: the one at ", ToString(due->first),
                            " was not delivered in its place");
      }
      ++got;
    }
    if (got == messages.end()) return {};
    return absl::StrCat("messages: one of index ", got->index, " was delivered, and is not due");
  }

 private:
  struct Published {
    std::string channel;
    std::string text;
  };
  std::map<Position, Published> published_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_MESSAGES_H_
