// Glob: the patterns of Redis' KEYS and SCAN.
//
//   *       anything, nothing included        [abc]    one of these
//   ?       any one byte                      [^a-z]   none of these
//   \\x      x itself
#ifndef VIGIL_ENGINE_RECORD_GLOB_H_
#define VIGIL_ENGINE_RECORD_GLOB_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace vigil::engine {

// A compiled pattern. At its end, an unfinished class counts as closed, and a
// single backslash as itself. Bytes are compared as unsigned numbers (in Redis
// as the machine's char).
//
// It never backtracks: it is an automaton with a bit for each state (Shift-And;
// Baeza-Yates and Gonnet, CACM 1992). State i: the first i *atoms* have matched;
// an atom is what stands for one byte. A byte of text takes one step for each 64
// atoms.
//
// Thread-safety: thread-compatible.
class Glob {
 public:
  // No text will be longer than `text_bytes_max`. That bounds the memory, 32
  // bytes for each atom, however long `pattern` is.
  Glob(std::string_view pattern, size_t text_bytes_max);

  bool Matches(std::string_view text);

 private:
  size_t atoms_ = 0;
  size_t words_ = 0;  // of a set of states
  // For each byte, the states that it leads on from.
  std::vector<uint64_t> advancing_;
  std::vector<uint64_t> starred_;  // states in which any byte may be skipped
  std::vector<uint64_t> states_;   // of the running match
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_GLOB_H_
