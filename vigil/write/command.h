// Command: a write as a value, with its arguments and options, so that a
// replica can send it to the master.
//
//   replica: Command ─▶ wire ─▶ master: Run(command, its Writer)
//
// Times are as the caller gave them: a relative time is added to the master's
// clock.
//
// Plain value.
#ifndef VIGIL_WRITE_COMMAND_H_
#define VIGIL_WRITE_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/batch.h"
#include "vigil/operation.h"
#include "vigil/write/writer.h"

namespace vigil {

struct Command {
  using Operation = Batch::Operation;
  using OperationKind = Batch::Kind;
  static constexpr int kOperationKinds =
      static_cast<int>(OperationKind::kCheck) + 1;

  // The method of vigil/node.h. The numbers are sent over the wire.
  enum class Kind : uint8_t {
    kOperation = 1,  // Set, Delete, Increment, ...: `operations` has it
    kExpireIn = 2,   // Expire: after `ttl`
    kDeleteMany = 3,
    kBatch = 4,
    kFlushDatabase = 5,
    kFlushAll = 6,
    kSwapDatabases = 7,
    kWait = 8,
  };

  Kind kind = Kind::kOperation;
  Ack ack;
  absl::Duration timeout;
  int database = 0;
  std::vector<Operation> operations;
  bool return_previous = false;  // of a Set
  ExpireIf expire_if = ExpireIf::kAlways;
  absl::Duration ttl;      // of kExpireIn
  int other_database = 0;  // of kSwapDatabases
  Receipt receipt;         // of kWait

  // The size in memory, which is about the size on the wire.
  size_t bytes() const;

  static Command Set(std::string_view key, std::string_view value,
                     const SetOptions& options);
  static Command Delete(std::string_view key, const WriteOptions& options);
  static Command DeleteMany(const std::vector<std::string_view>& keys,
                            const WriteOptions& options);
  static Command Increment(std::string_view key, int64_t delta,
                           const WriteOptions& options);
  static Command IncrementFloat(std::string_view key, double delta,
                                const WriteOptions& options);
  static Command Append(std::string_view key, std::string_view value,
                        const WriteOptions& options);
  static Command SetRange(std::string_view key, uint64_t offset,
                          std::string_view value, const WriteOptions& options);
  static Command Rename(std::string_view key, std::string_view new_key,
                        const RenameOptions& options);
  static Command Expire(std::string_view key, absl::Duration ttl,
                        const ExpireOptions& options);
  static Command ExpireAt(std::string_view key, absl::Time at,
                          const ExpireOptions& options);
  static Command Persist(std::string_view key, const WriteOptions& options);
  static Command Write(const Batch& batch, const WriteOptions& options);
  static Command FlushDatabase(const WriteOptions& options);
  static Command FlushAll(const WriteOptions& options);
  static Command SwapDatabases(int a, int b, const WriteOptions& options);
  static Command Wait(const Receipt& receipt, Ack ack, absl::Duration timeout);

  Batch ToBatch() const;
};

// Applies the command as its method does, but with `timeout` in place of the
// command's own. The result is not returned; the note in `mode` gets it. Errors
// are those of the method; and kInvalidArgument if this version does not know
// the command.
WrittenOr<Receipt> Run(const Command& command, absl::Duration timeout,
                       Writer& writer, const WriteMode& mode);

}  // namespace vigil

#endif  // VIGIL_WRITE_COMMAND_H_
