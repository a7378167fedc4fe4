#include "vigil/options.h"

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/option_table.h"
#include "vigil/internal/option_text.h"

namespace vigil {

Eviction Options::eviction_policy() const {
  if (eviction) return *eviction;
  return max_memory > 0 ? Eviction::kCacheEntries : Eviction::kNoEviction;
}

Options WithChanges(Options options, OptionChanges changes) {
  ForEachOption(options, changes, [](const auto& row) {
    if (row.change && row.change->has_value()) row.member = **row.change;
  });
  if (changes.quorum == 0) options.sentinel.quorum.reset();
  return options;
}

OptionTexts FormatOptions(const Options& options) {
  Options shown = options;  // In this copy, unset options are replaced by their effective defaults.
  shown.eviction = options.eviction_policy();
  shown.isolation_timeout = MakeReplicationOptions(options).isolation_timeout;
  shown.sentinel.unclean_election_after =
      options.sentinel.unclean_election_after.value_or(absl::InfiniteDuration());
  shown.sentinel.takeover_after = TakeoverAfter(options.sentinel);
  OptionChanges unused;
  OptionTexts texts;
  ForEachOption(shown, unused,
                [&](const auto& row) { texts[row.name()] = option_text::Format(row.member); });
  return texts;
}

absl::StatusOr<OptionChanges> ParseOptions(const OptionTexts& texts) {
  Options unused;
  OptionChanges changes;
  std::vector<std::string> live;
  std::map<std::string, option_text::Allowed> parsed;
  ForEachOption(unused, changes, [&](const auto& row) {
    if (!row.change) return;
    const std::string& name = live.emplace_back(row.name());
    if (texts.contains(name))
      parsed[name] = option_text::Parse(texts.at(name), row.change->emplace(row.Placeholder()));
  });
  for (const auto& [name, text] : texts) {
    if (!parsed.contains(name)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "'", name,
          FormatOptions({}).contains(name) ? "' changes only when the node is opened again"
                                           : "' is not an option",
          "; these change at run time: ", absl::StrJoin(live, ", ")));
    }
    if (const option_text::Allowed& allowed = parsed.at(name)) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, " is '", text, "'; allowed: ", *allowed));
    }
  }
  return changes;
}

}  // namespace vigil
