// Text: the format in which small states are stored. Each line is a word and
// its values, readable in a debugger and in a hex dump. The storage checks the
// integrity.
#ifndef VIGIL_REPLICATION_PROTOCOL_TEXT_H_
#define VIGIL_REPLICATION_PROTOCOL_TEXT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/protocol/position.h"

namespace vigil::replication {

// The words of each line. Skips lines without words.
std::vector<std::vector<std::string>> SplitLines(std::string_view text);

std::optional<uint64_t> ParseNumber(std::string_view word);
std::optional<uint64_t> ParseHex(std::string_view word);
// From "number.leader", as ToString writes it.
std::optional<Epoch> ParseEpoch(std::string_view word);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_TEXT_H_
