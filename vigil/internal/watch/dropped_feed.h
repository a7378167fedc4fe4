// DroppedFeed: passes the writes that the replicator reports as dropped to the
// application, piece by piece, on the callback thread.
#ifndef VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_
#define VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_

#include <functional>

#include "engine/concurrency/executor.h"
#include "replication/dropped/dropped_files.h"
#include "vigil/dropped_writes.h"

namespace vigil {

// How much one call delivers at most. The last write may exceed the bytes.
inline constexpr size_t kDroppedWritesMax = 1000;
inline constexpr size_t kDroppedBytesMax = 1 << 20;

using DroppedListener = std::function<void(const DroppedWrites&)>;

// Returns the function that the replicator calls with each report; an empty one
// if `listener` is empty. `executor` must outlive it. A report counts as
// delivered when all its calls have returned; otherwise the next start repeats
// it.
std::function<void(const replication::DroppedReport&)> MakeDroppedFeed(Executor& executor,
                                                                       DroppedListener listener);

// Whether `record` is a forwarded write that the group has since decided again,
// in another record. The session entries (write_session.h) tell.
bool IsDoneAgain(const engine::Engine& engine, const engine::RecordView& record);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_DROPPED_FEED_H_
