#include "vigil/internal/write/write_errors.h"

#include <string>
#include <vector>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/base/reason.h"
#include "engine/command/command.h"
#include "vigil/reason.h"

namespace vigil {
namespace {

constexpr char kMasterPayload[] = "vigil/master";  // The format is "name address".
// The format is "epoch index level replicas leader".
constexpr char kReceiptPayload[] = "vigil/receipt";

// Returns the words of a payload, or nullopt unless the payload has exactly `count` words.
std::optional<std::vector<std::string>> Words(const absl::Status& status, const char* payload,
                                              size_t count) {
  const auto bytes = status.GetPayload(payload);
  if (!bytes) return std::nullopt;
  std::vector<std::string> words = absl::StrSplit(std::string(*bytes), ' ', absl::SkipEmpty());
  if (words.size() != count) return std::nullopt;
  return words;
}

}  // namespace

absl::Status NotMasterError(const RoleView& view) {
  if (view.master.empty() || view.role == NodeRole::kMaster) {
    // The error names no master in these two cases. A view that still shows this node as master is
    // outdated, because the node has just stepped down.
    return engine::WithReason(
        Reason::kNotMaster,
        absl::FailedPreconditionError("not the master, and no master is known at this moment"));
  }
  absl::Status status = absl::FailedPreconditionError(
      absl::StrCat("not the master: that is '", view.master, "' at ", view.master_address));
  status.SetPayload(kMasterPayload,
                    absl::Cord(absl::StrCat(view.master, " ", view.master_address)));
  return engine::WithReason(Reason::kNotMaster, std::move(status));
}

absl::Status WithReceipt(absl::Status status, const Receipt& receipt) {
  status.SetPayload(kReceiptPayload,
                    absl::Cord(absl::StrCat(receipt.epoch, " ", receipt.index, " ",
                                            static_cast<int>(receipt.reached.level()), " ",
                                            receipt.reached.replicas(), " ", receipt.leader)));
  return status;
}

Reason ReasonOf(const absl::Status& status) { return engine::ReasonIn(status); }

std::optional<MasterHint> MasterOf(const absl::Status& status) {
  const auto words = Words(status, kMasterPayload, 2);
  if (!words) return std::nullopt;
  return MasterHint{.name = (*words)[0], .address = (*words)[1]};
}

bool MayHaveBeenApplied(const absl::Status& status) {
  return status.ok() || absl::IsDeadlineExceeded(status) ||
         status.GetPayload(kReceiptPayload).has_value() ||
         status.GetPayload(engine::kOutcomePayload).has_value();
}

std::optional<Receipt> ReceiptOf(const absl::Status& status) {
  const auto words = Words(status, kReceiptPayload, 5);
  Receipt receipt;
  int level = 0, replicas = 0;
  if (!words || !absl::SimpleAtoi((*words)[0], &receipt.epoch) ||
      !absl::SimpleAtoi((*words)[1], &receipt.index) || !absl::SimpleAtoi((*words)[2], &level) ||
      level < 0 || level > static_cast<int>(Ack::kInSyncDurable) ||
      !absl::SimpleAtoi((*words)[3], &replicas) ||
      !absl::SimpleAtoi((*words)[4], &receipt.leader)) {
    return std::nullopt;
  }
  const Ack reached(static_cast<Ack::Level>(level));
  receipt.reached = internal::WithInSync(internal::AckOf(internal::DurabilityOf(reached), replicas),
                                         internal::AwaitsInSync(reached));
  return receipt;
}

}  // namespace vigil
