#include "vigil/internal/write/versions.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "vigil/internal/write/command.h"

namespace vigil {
namespace {

// No key has this version. UINT64_MAX is that of a key which the running transaction has changed.
constexpr uint64_t kImpossibleVersion = UINT64_MAX - 1;

// The arguments of these rules begin with an engine::Condition that may name a version.
constexpr internal::RuleId kConditionalRules[] = {"string.set", "key.delete", "key.expire",
                                                  internal::kCheckRule};

std::string ArgumentsWithout(const std::set<uint64_t>& lost, const Command& command) {
  internal::TupleReader in(command.arguments);
  const auto when = in.Read<When>();
  const auto version = in.Read<std::optional<uint64_t>>();
  if (std::ranges::count(kConditionalRules, command.rule) == 0 || !version ||
      !lost.contains(*version))
    return std::string(command.arguments);
  std::string arguments;
  internal::TupleWriter(arguments).Add(when, std::optional(kImpossibleVersion));
  return arguments.append(in.rest());
}

}  // namespace

SharedCommand WithLostVersionsFailing(const Command& command, const ReplicationPort& port) {
  std::set<uint64_t> lost;
  for (const auto& [index, epoch_id] : command.versions) {
    if (!port.Shares(epoch_id, index)) lost.insert(index);
  }
  if (lost.empty()) return nullptr;

  Command changed = command;
  std::string bytes;
  if (command.rule == internal::kBatchRule) {
    for (internal::TupleReader in(command.value); !in.done();) {
      auto nested = in.Read<Command>();
      const std::string arguments = ArgumentsWithout(lost, nested);
      nested.arguments = arguments;
      internal::TupleWriter(bytes).Add(nested);
    }
    changed.value = bytes;
  } else {
    bytes = ArgumentsWithout(lost, command);
    changed.arguments = bytes;
  }
  changed.versions = {};
  return CopyCommand(changed);
}

}  // namespace vigil
