// Glob: the patterns of Redis' KEYS and SCAN.
//
//   *       anything, nothing included        [abc]    one of these
//   ?       any one byte                      [^a-z]   none of these
//   \\x      x itself
#ifndef VIGIL_ENGINE_RECORD_GLOB_H_
#define VIGIL_ENGINE_RECORD_GLOB_H_

#include <string_view>

namespace vigil::engine {

// Time: at worst the length of `pattern` times that of `text`. At the end of
// the pattern, an unfinished class counts as closed, and a single backslash as
// itself. Bytes are compared as unsigned numbers (in Redis as the machine's
// char).
bool GlobMatches(std::string_view pattern, std::string_view text);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_GLOB_H_
