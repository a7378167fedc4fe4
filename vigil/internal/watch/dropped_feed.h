// Delivers dropped writes to the application, in chunks, on the callback thread. A write is
// *dropped* if a master accepted it and a failover then lost it.
#ifndef VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_
#define VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_

#include <functional>

#include "engine/concurrency/executor.h"
#include "replication/dropped/dropped_files.h"
#include "vigil/dropped_writes.h"

namespace vigil {

// The limits for one call of the listener. The last write of a call may exceed the byte limit.
inline constexpr size_t kDroppedWritesMax = 1000;
inline constexpr size_t kDroppedBytesMax = 1 << 20;

using DroppedListener = std::function<void(const DroppedWrites&)>;

// Returns the function that the replicator calls with each report, or an empty function if
// `listener` is empty. `executor` must outlive the result. A report counts as delivered when all
// its calls of `listener` have returned. Otherwise the report is repeated at the next start of the
// node.
std::function<void(const replication::DroppedReport&)> MakeDroppedFeed(Executor& executor,
                                                                       DroppedListener listener);

// Returns true if `record` is a forwarded write that the group has since executed again in another
// record. Uses the session entries (write_session.h) to find out.
bool WasReexecuted(const engine::Engine& engine, const engine::RecordView& record);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_
