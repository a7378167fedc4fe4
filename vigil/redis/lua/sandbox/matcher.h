// Matcher: implements the patterns of Lua 5.1 (section 5.4.1 of its manual) within a Budget.
//
// Lua's own matcher is unsafe. It cannot be interrupted, a short pattern can keep it busy for
// years, and a long pattern overflows the C stack.
//
// Errors: raised with Lua's messages. As in Lua, a malformed part of a pattern is reported only
// when matching reaches that part.
// Lifetime: the subject and the pattern must be Lua strings that outlive the matcher.
#ifndef VIGIL_REDIS_LUA_SANDBOX_MATCHER_H_
#define VIGIL_REDIS_LUA_SANDBOX_MATCHER_H_

#include <array>
#include <cstddef>
#include <lua.hpp>
#include <string_view>

namespace vigil::redis::lua {

class Matcher {
 public:
  // The pattern ends at its first zero byte. The caller must handle a leading '^'.
  Matcher(lua_State* L, std::string_view subject, const char* pattern)
      : L_(L), subject_(subject), pattern_(pattern) {}

  // Returns true if the pattern matches at `offset` in the subject.
  bool MatchAt(size_t offset);

  // The following methods describe the last successful match.
  std::string_view match() const { return match_; }
  size_t match_end() const { return Offset(match_.data()) + match_.size(); }
  int captures() const { return captures_; }
  // Pushes one capture. If the pattern has no captures, number 0 is the whole match.
  void PushCapture(int number);
  // Pushes the first `count` captures, and returns `count`.
  int PushCaptures(int count);

  // Counts `steps` units of work, and periodically checks the budget.
  void Charge(size_t steps);

 private:
  struct Capture {
    enum class Kind { kOpen, kClosed, kPosition } kind;
    const char* begin;
    size_t size;
  };

  // These methods match the pattern `p` against the subject at `s`. They return the end of the
  // match, or null if there is no match.
  const char* Match(const char* s, const char* p, int depth);
  const char* Repeat(const char* s, const char* p, const char* end, int depth);
  const char* Open(const char* s, const char* p, int depth);
  const char* Close(const char* s, const char* p, int depth);
  const char* Balanced(const char* s, const char* delimiters);
  const char* BackReference(const char* s, int number);

  const char* ClassEnd(const char* p);
  bool Accepts(const char* s, const char* p, const char* end);
  const char* subject_end() const { return subject_.data() + subject_.size(); }
  size_t Offset(const char* s) const { return static_cast<size_t>(s - subject_.data()); }

  lua_State* const L_;
  const std::string_view subject_;
  const char* const pattern_;
  std::string_view match_;
  std::array<Capture, LUA_MAXCAPTURES> capture_;
  int captures_ = 0;
  size_t steps_ = 0;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_MATCHER_H_
