#include "vigil/internal/write/procedures.h"

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/coding.h"
#include "engine/base/reason.h"
#include "engine/command/command.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {
namespace {

// The numbers of added fields (tuple.h).
constexpr uint64_t kInSyncField = 6;
constexpr uint64_t kDisksIfAnyField = 21;

}  // namespace

std::string ProcedureAnswer::Encode() const {
  const absl::Status& status = result.status();
  std::string tuple;
  const bool in_sync = internal::AwaitsInSync(ack);
  const bool disks_if_any = internal::AwaitsDisksIfAny(ack);
  engine::TupleWriter(tuple).Add(internal::DurabilityOf(ack), ack.replicas(),
                                 internal::Added{kInSyncField, in_sync},
                                 internal::Added{kDisksIfAnyField, disks_if_any}, changed,
                                 status.code(), engine::ReasonIn(status));
  if (result.ok()) return tuple + *result;
  return absl::StrCat(tuple, status.message());
}

ProcedureAnswer ProcedureAnswer::Decode(std::string_view tuple) {
  engine::TupleReader in(tuple);
  const auto level =
      static_cast<Ack::Level>(std::min(in.Unsigned(), static_cast<uint64_t>(Ack::kQuorumDurable)));
  const int replicas = in.Read<int>();
  const bool in_sync = !in.AddedField(kInSyncField).empty();
  const bool disks_if_any = !in.AddedField(kDisksIfAnyField).empty();
  const Ack needed = internal::WithDisksIfAny(
      internal::WithInSync(internal::AckOf(level, replicas), in_sync), disks_if_any);
  const bool wrote = in.Bool();
  const auto code = static_cast<absl::StatusCode>(in.Integer());
  const Reason reason = engine::ToReason(in.Unsigned());
  std::string rest(in.rest());
  if (code == absl::StatusCode::kOk) return {needed, std::move(rest), wrote};
  return {needed, engine::WithReason(reason, absl::Status(code, rest))};
}

struct Procedures::Registered {
  Procedure procedure;
  CallbackGate gate;
};

absl::StatusOr<Subscription> Procedures::Register(std::string_view name, Procedure procedure) {
  if (!procedure) return absl::InvalidArgumentError("the procedure is empty");
  const auto registered = std::make_shared<Registered>();
  registered->procedure = std::move(procedure);
  const MutexLock lock(table_->mu);
  const auto added = table_->by_name.emplace(name, registered);
  if (!added.second)
    return absl::AlreadyExistsError("this node has a procedure '" + std::string(name) +
                                    "' already");
  return Subscription([table = table_, place = added.first, registered] {
    registered->gate.Close();
    const MutexLock erasing(table->mu);
    table->by_name.erase(place);
  });
}

absl::StatusOr<std::string> Procedures::Run(std::string_view name, Transaction& transaction,
                                            absl::Span<const KeyName> keys,
                                            std::string_view argument) const {
  std::shared_ptr<Registered> found;
  {
    const MutexLock lock(table_->mu);
    if (const auto it = table_->by_name.find(name); it != table_->by_name.end()) found = it->second;
  }
  const auto about = [name](const std::string& what) {
    return absl::StrCat("the procedure '", std::string(name), "' ", what, "; nothing was applied");
  };
  std::optional<absl::StatusOr<std::string>> result;
  try {
    if (found) found->gate.Pass([&] { result = found->procedure(transaction, keys, argument); });
  } catch (const std::exception& thrown) {
    return absl::UnknownError(about(absl::StrCat("threw: ", thrown.what())));
  } catch (...) {
    return absl::UnknownError(about("threw"));
  }
  if (result) return *std::move(result);
  return absl::UnimplementedError(
      absl::StrCat(about("is not registered on the master"),
                   ". Add it to Options::procedures, and call it only after that version of your "
                   "program runs on all nodes"));
}

}  // namespace vigil
