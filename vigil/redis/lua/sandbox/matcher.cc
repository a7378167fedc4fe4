#include "vigil/redis/lua/sandbox/matcher.h"

#include "absl/strings/ascii.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

constexpr int kMaxMatchDepth = 1000;  // This depth uses well under a megabyte of stack.
constexpr size_t kStepsPerCheck = 10000;

// Returns true if `c` is in the character class "%name".
bool InClass(unsigned char c, unsigned char name) {
  const bool wanted = !absl::ascii_isupper(name);
  switch (absl::ascii_tolower(name)) {
    // clang-format off
    case 'a': return absl::ascii_isalpha(c) == wanted;
    case 'c': return absl::ascii_iscntrl(c) == wanted;
    case 'd': return absl::ascii_isdigit(c) == wanted;
    case 'l': return absl::ascii_islower(c) == wanted;
    case 'p': return absl::ascii_ispunct(c) == wanted;
    case 's': return absl::ascii_isspace(c) == wanted;
    case 'u': return absl::ascii_isupper(c) == wanted;
    case 'w': return absl::ascii_isalnum(c) == wanted;
    case 'x': return absl::ascii_isxdigit(c) == wanted;
    case 'z': return (c == 0) == wanted;
    default: return c == name;
      // clang-format on
  }
}

// Returns true if `c` is in the set "[...]" that spans from `p` to `end`, including the brackets.
bool InSet(unsigned char c, const char* p, const char* end) {
  std::string_view items(p + 1, end - 1);
  const bool wanted = !items.starts_with('^');
  if (!wanted) items.remove_prefix(1);
  const auto at = [&](size_t i) { return static_cast<unsigned char>(items.data()[i]); };
  for (size_t i = 0; i < items.size(); ++i) {
    if (at(i) == '%') {
      if (InClass(c, at(++i))) return wanted;
    } else if (i + 2 < items.size() && at(i + 1) == '-') {
      if (at(i) <= c && c <= at(i + 2)) return wanted;
      i += 2;
    } else if (at(i) == c) {
      return wanted;
    }
  }
  return !wanted;
}

}  // namespace

bool Matcher::MatchAt(size_t offset) {
  captures_ = 0;
  const char* begin = subject_.data() + offset;
  const char* end = Match(begin, pattern_, 0);
  if (end != nullptr) match_ = std::string_view(begin, end);
  return end != nullptr;
}

void Matcher::PushCapture(int number) {
  if (number == 0 && captures_ == 0) return Push(L_, match_);
  if (number >= captures_) luaL_error(L_, "invalid capture index");
  const Capture& capture = capture_[number];
  switch (capture.kind) {
    case Capture::Kind::kOpen:
      luaL_error(L_, "unfinished capture");
      return;
    case Capture::Kind::kClosed:
      return Push(L_, {capture.begin, capture.size});
    case Capture::Kind::kPosition:
      return lua_pushinteger(L_, Offset(capture.begin) + 1);
  }
}

int Matcher::PushCaptures(int count) {
  luaL_checkstack(L_, count, "too many captures");
  for (int i = 0; i < count; ++i) PushCapture(i);
  return count;
}

void Matcher::Charge(size_t steps) {
  steps_ += steps;
  if (steps_ < kStepsPerCheck) return;
  steps_ = 0;
  Budget::Of(L_).Check(L_);
}

const char* Matcher::Match(const char* s, const char* p, int depth) {
  if (depth > kMaxMatchDepth) luaL_error(L_, "pattern too complex");
  while (s != nullptr) {
    Charge(1);
    if (*p == '\0') return s;
    if (*p == '(') return Open(s, p + 1, depth + 1);
    if (*p == ')') return Close(s, p + 1, depth + 1);
    if (*p == '$' && p[1] == '\0') return s == subject_end() ? s : nullptr;
    if (*p == '%' && p[1] == 'b') {
      s = Balanced(s, p + 2);
      p += 4;
    } else if (*p == '%' && p[1] == 'f') {
      p += 2;
      if (*p != '[') luaL_error(L_, "missing '[' after '%%f' in pattern");
      const char* end = ClassEnd(p);
      // Reading *s at the end of the subject is safe, because Lua strings are zero-terminated.
      const char before = s == subject_.data() ? '\0' : s[-1];
      if (InSet(before, p, end) || !InSet(*s, p, end)) return nullptr;
      p = end;
    } else if (*p == '%' && absl::ascii_isdigit(p[1])) {
      s = BackReference(s, p[1] - '1');
      p += 2;
    } else {
      const char* end = ClassEnd(p);
      if (*end == '*' || *end == '+' || *end == '-' || *end == '?') {
        return Repeat(s, p, end, depth + 1);
      }
      s = Accepts(s, p, end) ? s + 1 : nullptr;
      p = end;
    }
  }
  return nullptr;
}

const char* Matcher::Repeat(const char* s, const char* p, const char* end, int depth) {
  const char quantifier = *end;
  if (quantifier == '-') {
    for (;; ++s) {
      if (const char* found = Match(s, end + 1, depth)) return found;
      if (!Accepts(s, p, end)) return nullptr;
    }
  }
  const ptrdiff_t least = quantifier == '+' ? 1 : 0;
  const ptrdiff_t most = quantifier == '?' ? 1 : subject_end() - s;
  ptrdiff_t count = 0;
  while (count < most && Accepts(s + count, p, end)) ++count;
  for (; count >= least; --count) {
    if (const char* found = Match(s + count, end + 1, depth)) return found;
  }
  return nullptr;
}

const char* Matcher::Open(const char* s, const char* p, int depth) {
  if (captures_ == LUA_MAXCAPTURES) luaL_error(L_, "too many captures");
  const bool position = *p == ')';
  capture_[captures_++] = {position ? Capture::Kind::kPosition : Capture::Kind::kOpen, s, 0};
  const char* found = Match(s, position ? p + 1 : p, depth);
  if (found == nullptr) --captures_;
  return found;
}

const char* Matcher::Close(const char* s, const char* p, int depth) {
  int last = captures_ - 1;
  while (last >= 0 && capture_[last].kind != Capture::Kind::kOpen) --last;
  if (last < 0) luaL_error(L_, "invalid pattern capture");
  Capture& capture = capture_[last];
  capture.kind = Capture::Kind::kClosed;
  capture.size = static_cast<size_t>(s - capture.begin);
  const char* found = Match(s, p, depth);
  if (found == nullptr) capture.kind = Capture::Kind::kOpen;
  return found;
}

const char* Matcher::Balanced(const char* s, const char* delimiters) {
  if (delimiters[0] == '\0' || delimiters[1] == '\0') {
    luaL_error(L_, "unbalanced pattern");
  }
  if (*s != delimiters[0]) return nullptr;
  for (size_t open = 1; ++s < subject_end();) {
    Charge(1);
    if (*s == delimiters[1]) {
      if (--open == 0) return s + 1;
    } else if (*s == delimiters[0]) {
      ++open;
    }
  }
  return nullptr;
}

const char* Matcher::BackReference(const char* s, int number) {
  if (number < 0 || number >= captures_ || capture_[number].kind == Capture::Kind::kOpen) {
    luaL_error(L_, "invalid capture index");
  }
  const Capture& capture = capture_[number];
  if (capture.kind == Capture::Kind::kPosition) return nullptr;
  Charge(capture.size);
  const std::string_view rest(s, subject_end());
  return rest.starts_with({capture.begin, capture.size}) ? s + capture.size : nullptr;
}

// Returns the end of the character class that begins at `p`.
const char* Matcher::ClassEnd(const char* p) {
  if (*p == '%') {
    if (p[1] == '\0') luaL_error(L_, "malformed pattern (ends with '%%')");
    return p + 2;
  }
  if (*p != '[') return p + 1;
  const char* item = p + (p[1] == '^' ? 2 : 1);
  do {  // the first item may be ']'
    if (*item == '\0') luaL_error(L_, "malformed pattern (missing ']')");
    item += *item == '%' && item[1] != '\0' ? 2 : 1;
  } while (*item != ']');
  Charge(static_cast<size_t>(item - p));
  return item + 1;
}

bool Matcher::Accepts(const char* s, const char* p, const char* end) {
  Charge(static_cast<size_t>(end - p));
  if (s == subject_end()) return false;
  if (*p == '%') return InClass(*s, p[1]);
  if (*p == '[') return InSet(*s, p, end);
  return *p == '.' || *p == *s;
}

}  // namespace vigil::redis::lua
