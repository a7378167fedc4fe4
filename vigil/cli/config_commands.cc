// The commands that show and change the options of running nodes.
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/internal/option_table.h"
#include "vigil/options.h"

namespace vigil::cli {
namespace {

struct ChosenNodes {
  std::vector<NodeStatus> reachable;
  bool complete = true;
};

// Returns the node given by --node, or else all nodes. Prints which nodes are skipped because they
// are unreachable.
absl::StatusOr<ChosenNodes> ChooseNodes(const Client& client, const Arguments& arguments) {
  std::vector<std::string> names;
  for (const TopologyNode& node : client.topology().nodes) names.push_back(node.name);
  if (!arguments.node.empty()) names = {arguments.node};
  ChosenNodes chosen;
  for (const std::string& name : names) {
    const absl::StatusOr<NodeStatus> status = client.status(name);
    if (status.ok()) {
      chosen.reachable.push_back(*status);
      continue;
    }
    if (names.size() == 1) return status.status();
    std::cerr << "left out: " << status.status().message() << "\n";
    chosen.complete = false;
  }
  return chosen;
}

// Returns a warning about what `changes` may newly cause on the node, such as evictions. Empty if
// there is nothing to warn of.
std::string Consequence(const OptionChanges& changes, const MemoryStatus& memory) {
  const uint64_t limit = changes.max_memory.value_or(memory.limit_bytes);
  if (limit == 0) return "";
  const auto evicts_keys = [](const std::string& policy) {
    return policy != "noeviction" && policy != "cache-entries";
  };
  const bool evicts = evicts_keys(changes.eviction ? NameOf(*changes.eviction) : memory.policy);
  if (changes.max_memory && limit < memory.used_bytes)
    return evicts ? "evict keys" : "refuse writes (its eviction policy spares all keys)";
  return evicts && !evicts_keys(memory.policy) ? "evict keys" : "";
}

}  // namespace

Answer GetConfig(Client& client, const Arguments& arguments) {
  const absl::StatusOr<ChosenNodes> nodes = ChooseNodes(client, arguments);
  if (!nodes.ok()) return nodes.status();
  std::vector<Row> rows = {{"OPTION"}};
  const OptionTexts known = FormatOptions({});
  for (const std::string& name : arguments.words) {
    if (!known.contains(name)) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", name, "' is not an option; `vigil-cli config get` shows all"));
    }
    rows.push_back({name});
  }
  for (const auto& each : known) {
    // Skip the lists, which would make every column too wide. `vigil-cli status` shows the members.
    if (each.first == "members" || each.first == "join") continue;
    if (arguments.words.empty()) rows.push_back({each.first});
  }
  for (const NodeStatus& node : nodes->reachable) {
    absl::StatusOr<OptionTexts> options = client.admin(node.server.node_id).ConfigGet();
    if (!options.ok()) return options.status();
    if (!options->contains("max_memory")) {
      return absl::PermissionDeniedError(absl::StrCat(
          "rename-command has taken CONFIG from the clients of '", node.server.node_id, "'"));
    }
    rows[0].push_back(node.server.node_id);
    for (size_t i = 1; i < rows.size(); ++i) rows[i].push_back((*options)[rows[i][0]]);
  }
  // For one option of one node, print only the value, so that scripts can use it.
  const bool alone = !arguments.node.empty() && arguments.words.size() == 1;
  std::cout << (alone ? rows[1][1] + "\n" : Table(rows));
  return nodes->complete;
}

Answer SetConfig(Client& client, const Arguments& arguments) {
  const std::vector<std::string>& words = arguments.words;
  if (words.size() % 2 != 0)
    return absl::InvalidArgumentError(
        absl::StrCat("'", words.back(), "' has no value; give NAME VALUE ..."));
  OptionTexts texts;
  for (size_t i = 0; i < words.size(); i += 2) texts[words[i]] = words[i + 1];
  const absl::StatusOr<OptionChanges> changes = ParseOptions(texts);
  if (!changes.ok()) return changes.status();
  if (arguments.node.empty() && (changes->priority || changes->labels))
    return absl::InvalidArgumentError(
        "priority and labels tell one node from another; give --node");

  const absl::StatusOr<ChosenNodes> nodes = ChooseNodes(client, arguments);
  if (!nodes.ok()) return nodes.status();
  for (const NodeStatus& node : nodes->reachable) {
    const std::string consequence = Consequence(*changes, node.memory);
    if (consequence.empty()) continue;
    const absl::Status agreed =
        Confirm(absl::StrCat("'", node.server.node_id, "' uses ", Bytes(node.memory.used_bytes),
                             ", and may then ", consequence, "."),
                arguments.yes);
    if (!agreed.ok()) return agreed;
    break;
  }
  bool complete = nodes->complete;
  for (const NodeStatus& node : nodes->reachable) {
    const absl::Status set = client.admin(node.server.node_id).ConfigSet(texts);
    // If the first node fails, return its error, because nothing has been changed yet. If a later
    // node fails, print the error and continue. Earlier nodes have then been changed, so the exit
    // status must not claim that nothing was changed.
    if (!set.ok() && &node == &nodes->reachable.front()) return set;
    std::cout << node.server.node_id << ": " << (set.ok() ? "OK" : set.message()) << "\n";
    complete &= set.ok();
  }
  std::cerr << "A node that restarts uses its program's options again"
            << (changes->max_memory || changes->eviction
                    ? ", but the group remembers max_memory and eviction.\n"
                    : ".\n");
  return complete;
}

}  // namespace vigil::cli
