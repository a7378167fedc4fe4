#include "replication/protocol/configuration_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/record/record.h"

namespace vigil::replication {
namespace {

// Compact() keeps at least this many entries. Undoing uncommitted records reverts at most two,
// because a membership change begins only after the previous one is committed. The older entries
// are kept only for information.
constexpr size_t kEntriesKept = 8;

}  // namespace

ConfigurationLog::ConfigurationLog(std::vector<Entry> entries) {
  for (Entry& entry : entries) {
    if (entries_.empty() || entry.index > entries_.back().index)
      entries_.push_back(std::move(entry));
  }
}

void ConfigurationLog::Append(uint64_t index, Configuration configuration) {
  TrimTo(index - 1);
  entries_.push_back({index, std::move(configuration)});
}

void ConfigurationLog::Compact(uint64_t durable) {
  while (entries_.size() > kEntriesKept && entries_[1].index <= durable)
    entries_.erase(entries_.begin());
}

void ConfigurationLog::TrimTo(uint64_t last) {
  while (!entries_.empty() && entries_.back().index > last) entries_.pop_back();
}

void ConfigurationLog::Continue(const ConfigurationLog& other, uint64_t common) {
  TrimTo(common);
  // A configuration taken from the options (version 0) is superseded by any recorded configuration.
  if (newest().version == 0) entries_.clear();
  const bool all = entries_.empty();
  for (const Entry& entry : other.entries_) {
    if (all || entry.index > common) Append(entry.index, entry.configuration);
  }
}

bool ConfigurationLog::AppendMissing(const std::vector<Entry>& entries) {
  bool appended = false;
  for (const Entry& entry : entries) {
    if (std::ranges::find(entries_, entry) != entries_.end()) continue;
    Append(entry.index, entry.configuration);
    appended = true;
  }
  return appended;
}

const Configuration& ConfigurationLog::At(uint64_t last) const {
  static const auto* const kNone = new Configuration;
  if (entries_.empty()) return *kNone;
  const auto after =
      std::upper_bound(entries_.begin(), entries_.end(), last,
                       [](uint64_t i, const Entry& entry) { return i < entry.index; });
  return after == entries_.begin() ? after->configuration : std::prev(after)->configuration;
}

std::vector<ConfigurationLog::Entry> ConfigurationsIn(std::string_view records) {
  std::vector<ConfigurationLog::Entry> found;
  engine::ForEachOfType(records, engine::RecordType::kConfiguration,
                        [&](const engine::RecordView& record) {
                          auto configuration = DecodeConfiguration(record.value);
                          if (configuration.ok())
                            found.push_back({record.index, *std::move(configuration)});
                        });
  return found;
}

}  // namespace vigil::replication
