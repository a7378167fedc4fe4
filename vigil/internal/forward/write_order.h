// The rule that keeps the writes of one thread in order, although forwarded writes can be lost,
// refused and resent one by one.
//
// The *predecessor* of a write is the latest earlier write of the same thread that is still being
// forwarded. A master executes a write only if its data have the dedup entry of the predecessor
// (write_session.h). A write that can be a predecessor leaves that entry even if it changes nothing.
//
// Take any log that has a write B, and any earlier write A of the same thread. If A had ended when
// B was sent, A is not sent again. Otherwise the log has A's entry before B, so a later copy of A
// only returns the stored result. In neither case does A take effect after B. The exception is a
// delayed copy of a write that has ended with an unknown outcome.
//
// Raft's AppendEntries keeps a log in order in the same way, by naming the previous entry.
#ifndef VIGIL_INTERNAL_FORWARD_WRITE_ORDER_H_
#define VIGIL_INTERNAL_FORWARD_WRITE_ORDER_H_

#include <cstdint>
#include <optional>

#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/writer.h"

namespace vigil {

// Returns true if later writes need not wait for `command`, so that it is never a predecessor. That
// holds for procedures, for the commits of Update, for fills, and for commands that only read or wait.
bool MayBeOvertaken(const Command& command);

// Returns true if this node's data have the dedup entry of `write`.
bool HasExecuted(const Writer& writer, const SessionId& session, const WriteId& write);

// Applies the rule to a node that may have become master while it was forwarding `predecessor`.
// Returns the WriteMode::gate with which the node can execute the thread's next write directly.
// Returns nullopt if that write must be forwarded, too.
std::optional<uint64_t> GateAfter(const Writer& writer, const SessionId& session,
                                  const WriteId& predecessor);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_WRITE_ORDER_H_
