// Vigil: an embedded, replicated, in-memory key-value store. The one header that an application
// includes.
#ifndef VIGIL_VIGIL_H_
#define VIGIL_VIGIL_H_

#include "vigil/ack.h"                   // IWYU pragma: export
#include "vigil/admin.h"                 // IWYU pragma: export
#include "vigil/async.h"                 // IWYU pragma: export
#include "vigil/backup.h"                // IWYU pragma: export
#include "vigil/batch.h"                 // IWYU pragma: export
#include "vigil/cache.h"                 // IWYU pragma: export
#include "vigil/cache_node.h"            // IWYU pragma: export
#include "vigil/change.h"                // IWYU pragma: export
#include "vigil/change_guard.h"          // IWYU pragma: export
#include "vigil/client.h"                // IWYU pragma: export
#include "vigil/coroutine.h"             // IWYU pragma: export
#include "vigil/diagnostics.h"           // IWYU pragma: export
#include "vigil/dropped_writes.h"        // IWYU pragma: export
#include "vigil/duration.h"              // IWYU pragma: export
#include "vigil/freshness.h"             // IWYU pragma: export
#include "vigil/metrics.h"               // IWYU pragma: export
#include "vigil/node.h"                  // IWYU pragma: export
#include "vigil/operation.h"             // IWYU pragma: export
#include "vigil/options.h"               // IWYU pragma: export
#include "vigil/procedure.h"             // IWYU pragma: export
#include "vigil/reason.h"                // IWYU pragma: export
#include "vigil/recipes/leader.h"        // IWYU pragma: export
#include "vigil/recipes/lock.h"          // IWYU pragma: export
#include "vigil/recipes/queue.h"         // IWYU pragma: export
#include "vigil/recipes/rate_limiter.h"  // IWYU pragma: export
#include "vigil/recipes/table.h"         // IWYU pragma: export
#include "vigil/registry.h"              // IWYU pragma: export
#include "vigil/status.h"                // IWYU pragma: export
#include "vigil/store.h"                 // IWYU pragma: export
#include "vigil/transaction.h"           // IWYU pragma: export
#include "vigil/types/batch_handles.h"   // IWYU pragma: export
#include "vigil/types/bitmap.h"          // IWYU pragma: export
#include "vigil/types/geo.h"             // IWYU pragma: export
#include "vigil/types/hash.h"            // IWYU pragma: export
#include "vigil/types/hyperloglog.h"     // IWYU pragma: export
#include "vigil/types/key.h"             // IWYU pragma: export
#include "vigil/types/list.h"            // IWYU pragma: export
#include "vigil/types/set.h"             // IWYU pragma: export
#include "vigil/types/sorted_set.h"      // IWYU pragma: export
#include "vigil/types/stream.h"          // IWYU pragma: export
#include "vigil/values.h"                // IWYU pragma: export
#include "vigil/witness.h"               // IWYU pragma: export
#include "vigil/write_commands.h"        // IWYU pragma: export

#endif  // VIGIL_VIGIL_H_
