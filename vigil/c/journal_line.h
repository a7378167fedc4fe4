// The lines of a journal (journal.h). Each has the name of a command and its arguments in Base64. A
// failed set ends with the word SET.
#ifndef VIGIL_C_JOURNAL_LINE_H_
#define VIGIL_C_JOURNAL_LINE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/base/descriptor.h"
#include "vigil/internal/kept_invalidations.h"

namespace vigil::c {

std::string FormatJournalLine(const KeptInvalidation& kept);
// `line` lacks its line break. A truncated line is harmless: at worst it invalidates other entries.
std::optional<KeptInvalidation> ParseJournalLine(const std::string& line);
// Appends the lines to `file` in one write. An error names `path`.
absl::Status AppendJournalLines(const Descriptor& file, absl::Span<const KeptInvalidation> lines,
                                const std::string& path);

}  // namespace vigil::c

#endif  // VIGIL_C_JOURNAL_LINE_H_
