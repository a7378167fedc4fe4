// Parsing of the text format in which small pieces of state are stored. Each line has a keyword
// followed by values, so it is readable in a debugger or a hex dump. The format has no checksum,
// because the storage layer checks integrity.
#ifndef VIGIL_REPLICATION_PROTOCOL_TEXT_H_
#define VIGIL_REPLICATION_PROTOCOL_TEXT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/protocol/position.h"

namespace vigil::replication {

// Splits `text` into lines, and each line into words. Skips blank lines.
std::vector<std::vector<std::string>> SplitLines(std::string_view text);

std::optional<uint64_t> ParseNumber(std::string_view word);
std::optional<uint64_t> ParseHex(std::string_view word);
// Parses "number.leader", as written by ToString(Epoch).
std::optional<Epoch> ParseEpoch(std::string_view word);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_TEXT_H_
