// RemoteTransaction: one run of the body of a client's Update. A client has no data and cannot
// execute commands. It sends each command (a "step") to the master, which computes the result
// without applying anything (rpc/dry_run.h). The reads and writes are collected in a "proposal",
// which the caller commits afterwards.
//
//   Run ─▶ fetches the declared keys
//     body: Get ─────────────▶   what was fetched
//           a write, a handle ─▶ master: this step + the proposal so far, or its id
//                             ◀─ its result, and the keys that it has written
//   ◀─ the Proposal (write/proposal.h)
//
// Each step checks that the keys that the run has read are unchanged, so the body sees a consistent
// snapshot. After a step has failed, reads keep returning the values that were fetched earlier.
// They do not report the keys as missing, because a read cannot return an error and the body may
// rely on a key that it has already seen.
//
// If the master has no room to keep the transaction, the next step replays the earlier ones. After a
// few such replays the run backs off exponentially. So it has few replays, however many steps it
// has, and others can finish meanwhile.
//
// Thread-safety: an object may be used only by the thread that created it.
#ifndef VIGIL_INTERNAL_CLIENT_REMOTE_TRANSACTION_H_
#define VIGIL_INTERNAL_CLIENT_REMOTE_TRANSACTION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/write/proposal.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

class RemoteTransaction final : public RunningTransaction {
 public:
  // Sends the request after `pause`, which is usually zero.
  using CallMaster =
      absl::FunctionRef<absl::StatusOr<admin::Reply>(const admin::Request&, absl::Duration pause)>;

  RemoteTransaction(Items<KeyName> keys, const TransactOptions& options, CallMaster call);
  absl::StatusOr<Proposal> Run(Body body) &&;

  absl::Time now() override { return last_.now; }
  std::optional<ValueView> Find(OneString key, const ReadOptions& options) override;
  std::optional<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                      const ReadOptions& options) override;
  std::optional<KeyInfo> Inspect(OneString key, const ReadOptions& options) override {
    return Fetch(key, options).key.info;
  }

  ScanPage Scan(const ScanOptions&) override { return Refuse<ScanPage>(); }
  std::optional<std::string> RandomKey(const ReadOptions&) override {
    return Refuse<std::string>();
  }
  uint64_t KeyCount(const ReadOptions&) override { return Refuse<uint64_t>(); }

 private:
  using Keys = std::set<admin::NamedKey>;
  using Answer = absl::StatusOr<admin::DryRunReply>;
  // The reads and writes of the steps so far.
  struct Commands {
    // In these methods, `proposal` is that of a DryRunReply.
    void Add(std::string_view proposal);
    bool HasAllChecksOf(std::string_view proposal) const;
    std::string Encode() const;  // Returns all checks, and then the writes in their order.

    std::set<std::string, std::less<>>
        checks;  // Two steps that read the same key return the same check.
    std::string writes;
    size_t bytes = 0;
  };
  struct Fetched {
    admin::FoundKey key;
    std::string viewed;  // Owns the bytes of the view that Find() returned last.
  };

  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override;
  Fetched& Fetch(std::string_view key, const ReadOptions& options);
  // Sends one step, which names the keys `named`, to the master. Returns false if this step or an
  // earlier step has failed.
  bool Step(admin::DryRunRequest request, const Keys& named);
  // Sends a step without the earlier ones. Returns nullopt if the step must be sent with them.
  std::optional<Answer> Resume(admin::DryRunRequest request, const Keys& named);
  Answer Ask(const admin::DryRunRequest& request);
  absl::Duration Pause() const;  // Returns the pause before the next request.
  // Returns true if a patch can replace the value of each of `keys`, and that is worth the effort.
  bool WantsPatches(const std::vector<admin::NamedKey>& keys) const;
  template <typename Result>
  Result Refuse() {
    Fail(admin::NotForClients());
    return {};
  }

  const TransactOptions& options_;
  const CallMaster call_;
  Keys keys_;  // The declared keys.
  size_t key_bytes_ = 0;
  size_t steps_ = 0;       // How many steps the master has answered.
  int lacks_of_room_ = 0;  // How many recent steps had DryRunReply::lacks_room.
  Commands commands_;
  std::map<admin::NamedKey, Fetched> fetched_;
  admin::DryRunReply last_;
  absl::Status failure_;  // The error of the first step that failed.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_REMOTE_TRANSACTION_H_
