#include "vigil/internal/forward/compatibility.h"

#include "replication/protocol/version.h"

namespace vigil {
namespace {

bool CameWithCollections(const Operation& operation) {
  using enum Operation::Kind;
  if (operation.kind == kIncrement)
    return operation.max != INT64_MAX ||
           operation.ttl != absl::InfiniteDuration();
  if (operation.kind == kDelete || operation.kind == kExpire)
    return operation.if_version.has_value();
  return operation.kind >= kRule;
}

}  // namespace

uint32_t ProtocolOf(const Command& command) {
  bool is_new = command.kind >= Command::Kind::kRead;
  ForEachOperation(command, [&](const Operation& each) {
    is_new |= CameWithCollections(each);
  });
  return is_new ? replication::kCollectionsProtocol
                : replication::kOldestProtocol;
}

absl::StatusOr<std::shared_ptr<const Command>> CopyForProtocol(
    const Command& command, uint32_t protocol) {
  if (protocol >= replication::kProtocol) return CopyCommand(command);
  // An Update goes on working as it did: by the master's clock.
  Command older = command;
  internal::OperationList operations;
  if (command.kind == Command::Kind::kBatch) {
    ForEachOperation(command, [&](const Operation& each) {
      if (each.kind != Operation::Kind::kReplay) operations.Add(each);
    });
    older.batch = &operations;
  }
  if (ProtocolOf(older) <= protocol) return CopyCommand(older);
  return absl::UnavailableError(
      "a replica can forward this kind of write only when all nodes of the "
      "group are upgraded; nothing was applied");
}

}  // namespace vigil
