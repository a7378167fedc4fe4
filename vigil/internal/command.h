// Command: any write, or a read of a handle, as one value. Not part of the API: the calls of
// WriteCommands and Async build one, and pass it to a single entry point.
//
//   Set, Increment, ... ─▶ Command ─▶ ExecuteCommand ─▶ Outcome ─▶ SetResult, ...
//
// Time: a relative time is added to the master's clock.
// Lifetime: a command refers to the arguments of its call, and is valid only
// during that call.
#ifndef VIGIL_INTERNAL_COMMAND_H_
#define VIGIL_INTERNAL_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "vigil/items.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil::internal {

// Operations that own their keys and values.
class OperationList {
 public:
  void Add(const Operation& operation) {
    Add(operation, std::string(operation.key), std::string(operation.value));
  }
  // Takes `key` and `value` instead of those of `operation`.
  void Add(const Operation& operation, std::string key, std::string value) {
    entries_.push_back({operation, std::move(key), std::move(value)});
  }

  size_t size() const { return entries_.size(); }
  // Valid until the list is changed or destroyed.
  Operation operator[](size_t i) const {
    Operation operation = entries_[i].operation;
    operation.key = entries_[i].key;
    operation.value = entries_[i].value;
    return operation;
  }

  static OperationList Deletes(Items<std::string_view> keys, int database) {
    OperationList list;
    for (const std::string_view key : keys)
      list.Add(
          {.kind = Operation::Kind::kDelete, .database = database, .key = key});
    return list;
  }

 private:
  struct Entry {
    Operation operation;  // its views are stale
    std::string key;
    std::string value;
  };
  std::vector<Entry> entries_;
};

struct Command {
  // The numbers are sent over the wire.
  enum class Kind : uint8_t {
    kOperation = 1,   // `operation`
    kExpireIn = 2,    // `operation`, a kExpire, after `ttl`
    kDeleteMany = 3,  // `batch`
    kBatch = 4,       // `batch`
    kFlushDatabase = 5,
    kFlushAll = 6,
    kSwapDatabases = 7,  // `database` and `other_database`
    kWait = 8,           // for the write of `receipt`
    kLease = 9,          // for the key of `operation` (write/load_leases.h)
    kFill = 10,          // `operation`, if `lease` still holds
    kRead = 11,   // `operation`, a kRule that only reads; it is not forwarded
    kCall = 12,   // see ProcedureCall
    kTouch = 13,  // marks the keys of `batch` as used, for eviction
    kRevokePrefix =
        14,  // ends the leases of keys that begin with that of `operation`
    // 15 was used by 0.2.
  };
  static constexpr Kind kLastKind = Kind::kRevokePrefix;

  Kind kind = Kind::kOperation;
  Ack ack = {};
  absl::Duration timeout = {};
  int database = 0;
  Operation operation = {};
  const OperationList* batch = nullptr;
  absl::Duration ttl = {};
  int other_database = 0;
  // Of a kBatch or kCall: the end of the log from which its versions were read. It is
  // applied only if the master's log has that record.
  Receipt receipt = {};
  uint64_t lease = 0;
  // Of a kRule: how long its sender tries again while the result is empty.
  absl::Duration wait = {};
  // Of a kCall, as in CallOptions. `ttl` is its busy_after.
  bool all_keys = false;

  // Whether a Node or Client must put its `default_ack` in, with WithAck.
  bool lacks(Ack default_ack) const {
    return ack.is_default && default_ack != ack;
  }
  Command WithAck(Ack other) const {
    Command command = *this;
    command.ack = other;
    return command;
  }
  bool concerns_lease() const {
    return kind == Kind::kLease || kind == Kind::kFill ||
           kind == Kind::kRevokePrefix;
  }
  bool has_one_operation() const {
    return kind == Kind::kOperation || kind == Kind::kExpireIn ||
           kind == Kind::kRead || concerns_lease();
  }

  template <typename Options = WriteOptions>
  static Command Of(const Operation& operation, const Options& options) {
    Command command{.ack = options.ack,
                    .timeout = options.timeout,
                    .database = options.database,
                    .operation = operation};
    command.operation.database = options.database;
    return command;
  }
  static Command Of(Kind kind, const WriteOptions& options,
                    const OperationList* batch = nullptr) {
    return {.kind = kind,
            .ack = options.ack,
            .timeout = options.timeout,
            .database = options.database,
            .batch = batch};
  }
  static Command Expire(std::string_view key, absl::Duration ttl,
                        const ExpireOptions& options) {
    Command command = Of(Operation::ExpireAt(key, absl::InfiniteFuture(),
                                             options.when, options.if_version),
                         options);
    command.kind = Kind::kExpireIn;
    command.ttl = ttl;
    return command;
  }
  static Command SwapDatabases(int a, int b, const WriteOptions& options) {
    Command command = Of(Kind::kSwapDatabases, options);
    command.database = a;
    command.other_database = b;
    return command;
  }
  static Command Wait(const Receipt& receipt, Ack ack, absl::Duration timeout) {
    return {.kind = Kind::kWait,
            .ack = ack,
            .timeout = timeout,
            .receipt = receipt};
  }
};

}  // namespace vigil::internal
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_COMMAND_H_
