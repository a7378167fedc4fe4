// Glob matches the patterns of Redis' KEYS and SCAN.
//
//   *       any string, even an empty one     [abc]    one of these bytes
//   ?       any one byte                      [^a-z]   any byte except these
//   \\x      x itself
#ifndef VIGIL_ENGINE_RECORD_GLOB_H_
#define VIGIL_ENGINE_RECORD_GLOB_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace vigil::engine {

// A compiled pattern. An unterminated class at the end of the pattern counts as closed, and a
// trailing backslash matches itself. Bytes are compared as unsigned numbers, whereas Redis uses the
// machine's char.
//
// Matching never backtracks. It runs an automaton with one bit for each state (Shift-And;
// Baeza-Yates and Gonnet, CACM 1992). An *atom* is a part of the pattern that matches one byte, and
// state i means that the first i atoms have matched. Each byte of text costs one step per 64 atoms.
//
// Thread-safety: thread-compatible.
class Glob {
 public:
  // REQUIRES: no text to be matched is longer than `text_bytes_max`. This limit bounds the memory
  // (32 bytes per atom), however long `pattern` is.
  Glob(std::string_view pattern, size_t text_bytes_max);

  bool Matches(std::string_view text);

 private:
  size_t atoms_ = 0;
  size_t words_ = 0;  // The number of 64-bit words in a set of states.
  // For each byte value, the set of states from which that byte advances to the next state.
  std::vector<uint64_t> advancing_;
  std::vector<uint64_t> starred_;  // states in which any byte may be skipped
  std::vector<uint64_t> states_;   // The active states during Matches().
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_GLOB_H_
