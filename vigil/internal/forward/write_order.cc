#include "vigil/internal/forward/write_order.h"

#include "engine/types/rule.h"

namespace vigil {

bool MayBeOvertaken(const Command& command) {
  const engine::Rule* const rule = command.names_rule() ? engine::FindRule(command.rule) : nullptr;
  if (rule == nullptr || !rule->has(engine::Rule::kWrites)) return true;
  return command.rule == internal::kBatchRule && command.receipt.index != 0;
}

bool HasExecuted(const Writer& writer, const SessionId& session, const WriteId& write) {
  const auto stored = writer.ReadDedupEntry(SessionKey(session, write.slot));
  if (!stored) return false;
  const auto entry = DecodeSessionEntry(stored->value);
  // A higher sequence number proves nothing. The sender may have given up `write`, and may still be
  // resending the writes before it.
  return entry.ok() && entry->sequence == write.sequence;
}

std::optional<uint64_t> GateAfter(const Writer& writer, const SessionId& session,
                                  const WriteId& predecessor) {
  // Read the gate first. Only a change of role can remove the entry, and that changes the gate.
  const uint64_t gate = writer.gate();
  if (!writer.master_epoch() || !HasExecuted(writer, session, predecessor)) return std::nullopt;
  return gate;
}

}  // namespace vigil
