#include "examples/three_node_demo/ledger.h"

#include <algorithm>
#include <functional>
#include <set>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/support/process/data_set.h"

namespace vigil::demo {
namespace {

size_t HashOf(std::string_view value) { return std::hash<std::string_view>()(value); }

// How many wrong keys are named: one is enough to start looking.
constexpr size_t kDetailsMax = 10;

void AddDetails(const std::string& node, const char* what, const std::vector<std::string>& keys,
                std::vector<std::string>& details) {
  for (const std::string& key : keys) {
    if (details.size() == kDetailsMax) return;
    details.push_back(absl::StrCat(what, " on ", node, ": ", key));
  }
}

}  // namespace

void Ledger::Tried(const std::string& key, std::string_view value) {
  ++tried_;
  entries_[key].open.push_back(HashOf(value));
}

void Ledger::Acknowledged(const std::string& key) {
  const auto entry = entries_.find(key);
  if (entry == entries_.end() || entry->second.open.empty()) return;
  ++acknowledged_;
  entry->second.acknowledged = entry->second.open.back();
  entry->second.open.clear();
}

void Ledger::Refused(const std::string& key) {
  const auto entry = entries_.find(key);
  if (entry == entries_.end() || entry->second.open.empty()) return;
  ++refused_;
  entry->second.open.pop_back();
}

bool Ledger::Explains(const Entry& entry, size_t value_hash) {
  return entry.acknowledged == value_hash ||
         std::find(entry.open.begin(), entry.open.end(), value_hash) != entry.open.end();
}

absl::StatusOr<Findings> Ledger::Check(const std::string& path) const {
  Findings findings;
  absl::flat_hash_set<std::string> present;
  const absl::Status read = process::ReadDataSet(path, [&](const process::DataSetEntry& found) {
    present.insert(found.key);
    const auto entry = entries_.find(found.key);
    if (entry == entries_.end()) {
      findings.unexpected.push_back(found.key);
    } else if (!Explains(entry->second, HashOf(found.value))) {
      (entry->second.acknowledged ? findings.lost : findings.unexpected).push_back(found.key);
    }
  });
  if (!read.ok()) return read;
  for (const auto& [key, entry] : entries_) {
    if (entry.acknowledged && !present.contains(key)) findings.lost.push_back(key);
  }
  return findings;
}

absl::StatusOr<Comparison> Compare(const Ledger& ledger, const std::vector<DumpedNode>& nodes) {
  Comparison result;
  std::set<std::string> lost;
  std::set<std::string> unexpected;
  for (const DumpedNode& node : nodes) {
    const auto findings = ledger.Check(node.path);
    if (!findings.ok()) return findings.status();
    lost.insert(findings->lost.begin(), findings->lost.end());
    unexpected.insert(findings->unexpected.begin(), findings->unexpected.end());
    AddDetails(node.name, "lost", findings->lost, result.details);
    AddDetails(node.name, "unexpected", findings->unexpected, result.details);

    const DumpedNode& first = nodes.front();
    const auto difference = process::FirstDifference(first.path, node.path);
    if (!difference.ok()) return difference.status();
    if (difference->empty()) continue;
    result.equal = false;
    result.details.push_back(
        absl::StrCat(first.name, " and ", node.name, " differ: ", *difference));
  }
  result.lost = lost.size();
  result.unexpected = unexpected.size();
  return result;
}

}  // namespace vigil::demo
