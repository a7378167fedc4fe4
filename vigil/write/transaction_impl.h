// TransactionImpl: implements Transaction. It converts between the types of the
// API and those of the engine's transaction.
//
// Thread-safety: for one thread. Lifetime: one run of a body.
#ifndef VIGIL_WRITE_TRANSACTION_IMPL_H_
#define VIGIL_WRITE_TRANSACTION_IMPL_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/engine.h"
#include "vigil/transaction.h"
#include "vigil/write/command.h"

namespace vigil {

KeyInfo ToKeyInfo(const engine::KeyInfo& info);

class TransactionImpl final : public Transaction {
 public:
  // `databases`: how many there are. `on_command`, unless it is empty, is called
  // before each write.
  TransactionImpl(engine::Transaction& engine, int databases,
                  const std::function<void(const Command&)>& on_command)
      : engine_(engine), databases_(databases), on_command_(on_command) {
    running_ = true;
  }
  ~TransactionImpl() override { running_ = false; }

  // Whether this thread is in a body. It then holds locks, so a call of a node
  // could wait for it for ever; and the error that refuses such a call.
  static bool Running() { return running_; }
  static absl::Status CalledFromBody();

  absl::Time now() override;
  std::optional<ValueView> Get(std::string_view key,
                               const ReadOptions& options) override;
  std::optional<KeyInfo> Inspect(std::string_view key,
                                 const ReadOptions& options) override;
  ScanPage Scan(const ScanOptions& options) override;
  std::optional<std::string> RandomKey(const ReadOptions& options) override;
  uint64_t KeyCount(const ReadOptions& options) override;
  WatchedKey Watch(std::string_view key, const ReadOptions& options) override;
  bool Changed(const WatchedKey& watched) override;

 private:
  static inline constinit thread_local bool running_ = false;

  absl::StatusOr<Outcome> ExecuteCommand(const Command& command) override;
  bool Has(int database) const {
    return database >= 0 && database < databases_;
  }

  engine::Transaction& engine_;
  const int databases_;
  const std::function<void(const Command&)>& on_command_;
};

}  // namespace vigil

#endif  // VIGIL_WRITE_TRANSACTION_IMPL_H_
