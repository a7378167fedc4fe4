// Operation, ReadOperation: what a client asked for, and the outcome. Each copy of a forwarded
// write that was applied is an Operation of its own.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_OPERATION_H_
#define VIGIL_TESTS_SIMULATION_WORLD_OPERATION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/position.h"
#include "vigil/operation.h"

namespace vigil::simulation {

struct Operation {
  enum class Kind {
    kSet,
    kCompareAndSet,
    kCompareAndEnd,  // a Delete or an Expire
    kAdd,
    kAppend,
    kIncrement,
    kTransfer,
    kCollection,  // any write of CollectionClients; `value` names it
    kOrdered,     // any write whose order is checked; `value` names it
    kPublish,     // `value` on the channel `key`
    kTransaction  // which publishes likewise
  };
  Kind kind = Kind::kSet;
  int machine = 0;  // where it ran
  std::string key;
  std::string value;                // written, or appended
  std::optional<uint64_t> version;  // required by the operation
  Ack ack = Ack::kMemory;           // FaultProfile::Promised()
  MonoTime invoked;

  // Where it was applied; an index of 0: it was not.
  Lineage lineage;
  Position at;
  int64_t integer = 0;  // answer to kIncrement
  uint64_t size = 0;    // answer to kAppend

  bool acked = false;  // else its outcome is unknown
  MonoTime answered;

  bool of_quorum() const { return acked && IsQuorum(ack); }
};

// Whether a write that ended with the error `why` may have been applied.
inline bool MayBeApplied(const absl::Status& why) {
  return absl::IsDeadlineExceeded(why) || absl::IsInternal(why) || absl::IsCancelled(why);
}

// A linearizable read, through any node.
struct ReadOperation {
  int machine = 0;
  std::string key;
  MonoTime invoked;

  // What it saw, and the node's wall clock then, which decides about expiry.
  std::optional<std::string> value;
  uint64_t version = 0;
  WallTime wall;

  bool answered = false;
  MonoTime at;        // when it was answered
  Position position;  // of the last record that it reflects
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_OPERATION_H_
