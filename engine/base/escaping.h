// Makes users' bytes safe to show. Well-formed UTF-8 stays text, so "café" is shown as "café".
//
// A *control character* here is one that acts on a terminal or on the lines of a log: the C0 and C1
// controls, the line and paragraph separators, and the characters that change the text's direction.
#ifndef VIGIL_ENGINE_BASE_ESCAPING_H_
#define VIGIL_ENGINE_BASE_ESCAPING_H_

#include <string>
#include <string_view>

namespace vigil {

// Returns a key or a name with C escapes for control characters, malformed UTF-8, quotes and
// backslashes. Different bytes give different results.
std::string Printable(std::string_view bytes);

// Returns a message as one line, with C escapes for control characters and malformed UTF-8. Quotes
// and backslashes stay, so a message may contain the result of Printable().
std::string EscapeControls(std::string_view text);

// Returns `bytes` unchanged if they are well-formed UTF-8, and otherwise Printable(bytes).
std::string AsUtf8(std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_ESCAPING_H_
