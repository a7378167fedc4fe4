// LogFacts: what a reader of this node's log must know besides the log itself.
//
// While `generation` stays the same, the log is only appended to. A reader therefore fetches
// LogFacts before and after reading. If the generation is unchanged and `replacing` is false, the
// log was not replaced during the read.
#ifndef VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_
#define VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_

#include <cstdint>

#include "replication/protocol/position.h"

namespace vigil::replication {

struct LogFacts {
  uint64_t generation = 0;
  // True during a full sync or a rewind, which may replace this log at any moment. `commit` then
  // refers to the master's log, and says nothing about this node's log.
  bool replacing = false;
  // Gives the epoch of each record. An epoch is listed before its first record can be read.
  History history;
  // The commit index. No failover can lose the records up to this index.
  uint64_t commit = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_
