#include "vigil/c/journal_line.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil::c {
namespace {

// Indexed by KeptInvalidation::Kind.
constexpr const char* kJournalVerbs[] = {"CACHE.INVALIDATE", "CACHE.INVALIDATETAG", "CACHE.CLEAR"};

}  // namespace

std::string FormatJournalLine(const KeptInvalidation& kept) {
  return absl::StrCat(kJournalVerbs[static_cast<int>(kept.kind)], " ",
                      absl::Base64Escape(kept.cache), " ", absl::Base64Escape(kept.name),
                      kept.is_set ? " SET\n" : "\n");
}

std::optional<KeptInvalidation> ParseJournalLine(const std::string& line) {
  std::vector<std::string> words = absl::StrSplit(line, ' ');
  words.resize(4);
  const auto verb = std::find(std::begin(kJournalVerbs), std::end(kJournalVerbs), words[0]);
  KeptInvalidation kept{.kind = static_cast<KeptInvalidation::Kind>(verb - kJournalVerbs),
                        .is_set = words[3] == "SET"};
  if (verb == std::end(kJournalVerbs) || !absl::Base64Unescape(words[1], &kept.cache) ||
      !absl::Base64Unescape(words[2], &kept.name))
    return std::nullopt;
  return kept;
}

absl::Status AppendJournalLines(const Descriptor& file, absl::Span<const KeptInvalidation> lines,
                                const std::string& path) {
  std::string text = "\n";  // Ends a line that a full disk may have truncated.
  for (const KeptInvalidation& each : lines) text += FormatJournalLine(each);
  errno = ENOSPC;  // A short write does not set errno.
  if (write(file.get(), text.data(), text.size()) == std::ssize(text)) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, path);
}

}  // namespace vigil::c
