// Matcher: the patterns of Lua 5.1 (its manual, section 5.4.1), within a Budget.
//
// Lua's own matcher cannot be interrupted, though a short pattern can keep it
// busy for years, and a long one overflows the C stack.
//
// Errors: raised in Lua's words, and like Lua only when matching gets there.
// Lifetime: subject and pattern are Lua strings that outlive it.
#ifndef VIGIL_REDIS_LUA_SANDBOX_MATCHER_H_
#define VIGIL_REDIS_LUA_SANDBOX_MATCHER_H_

#include <array>
#include <cstddef>
#include <lua.hpp>
#include <string_view>

namespace vigil::redis::lua {

class Matcher {
 public:
  // The pattern ends at its first zero byte. '^' is the caller's business.
  Matcher(lua_State* L, std::string_view subject, const char* pattern)
      : L_(L), subject_(subject), pattern_(pattern) {}

  // Whether the pattern matches at this offset of the subject.
  bool MatchAt(size_t offset);

  // Of the last match.
  std::string_view match() const { return match_; }
  size_t match_end() const { return Offset(match_.data()) + match_.size(); }
  int captures() const { return captures_; }
  // Without captures, number 0 is the whole match.
  void PushCapture(int number);
  // Pushes the first `count`, and returns that.
  int PushCaptures(int count);

  // Accounts for work, and checks the budget now and then.
  void Charge(size_t steps);

 private:
  struct Capture {
    enum class Kind { kOpen, kClosed, kPosition } kind;
    const char* begin;
    size_t size;
  };

  // These return where the match of `p` at `s` ends, or null.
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
