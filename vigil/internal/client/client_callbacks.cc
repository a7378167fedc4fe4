#include "vigil/internal/client/client_callbacks.h"

#include <utility>

#include "vigil/internal/client/group_view.h"
#include "vigil/internal/watch/event_feed.h"

namespace vigil {

void ClientCallbacks::OnTopology(Topology topology) {
  MutexLock lock(mu_);
  if (!on_topology_ || !Differs(topology_, topology)) return;
  topology_ = std::move(topology);
  if (std::exchange(posted_, true)) return;
  executor_.Post([this] {
    Topology latest;
    {
      MutexLock again(mu_);
      posted_ = false;
      latest = topology_;
    }
    Run("on_topology", [&] { on_topology_(latest); });
  });
}

void ClientCallbacks::OnEvents(const admin::PollReply& reply) {
  if (!on_event_) return;
  MutexLock lock(mu_);
  const std::string& node = reply.report.name;
  // What happened before a node's first answer is history.
  Cursor& cursor =
      cursors_.try_emplace(node, Cursor{reply.run, reply.next_event})
          .first->second;
  if (cursor.run != reply.run) cursor = {reply.run, 0};
  uint64_t number = reply.next_event - reply.events.size();
  for (Event event : reply.events) {
    if (number++ < cursor.next_event) continue;
    if (executor_.waiting() >= EventFeed::kEventsMax) return;
    event.missed = number - 1 - std::exchange(cursor.next_event, number);
    executor_.Post([this, node, event] {
      Run("on_event", [&] { on_event_(node, event); });
    });
  }
}

}  // namespace vigil
