// LogFacts: what a reader of this node's log must know besides the log
// itself.
//
// While `generation` stays the same, the log is only appended to. So a reader
// asks before and after a read: if it finds the same generation, and not
// `replacing`, it has read the log that it meant to.
#ifndef VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_
#define VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_

#include <cstdint>

#include "replication/protocol/position.h"

namespace vigil::replication {

struct LogFacts {
  uint64_t generation = 0;
  // A full sync or a rewind is under way, and replaces this log at some moment.
  // `commit` is then an index of the master's log, and says nothing about this
  // one.
  bool replacing = false;
  // Names the epoch of every record before it can be read.
  History history;
  // A commit quorum holds the log up to here, so no failover takes these
  // records back.
  uint64_t commit = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_LOG_FACTS_H_
