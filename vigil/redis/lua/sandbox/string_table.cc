// Replaces luaS_newlstr, the function with which Lua interns strings. The linker redirects Lua's
// calls to this file (see ../CMakeLists.txt).
//
// Lua 5.1 hashes at most 32 bytes of a string. Similar long strings, such as JSON documents, then
// share one hash chain, and creating n of them takes n * n steps. Redis patches its Lua to hash all
// bytes. This file uses the same hash function as Redis, so `pairs` and cjson.encode also list keys
// in the same order as in Redis.
//
// Lua installs no header for the internals declared below. They match Lua 5.1.5, the last 5.1
// release.

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <lua.hpp>
#include <string_view>

#include "vigil/redis/lua/sandbox/budget.h"

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5");

void* luaM_realloc_(lua_State* L, void* block, size_t size, size_t new_size);
void luaS_resize(lua_State* L, int buckets);

// Debian's static Lua library is compiled for executables. To link it into a shared library, its
// references to the following symbols must resolve to symbols with hidden visibility.
extern "C" {
FILE* __wrap_stdin = stdin;
FILE* __wrap_stdout = stdout;
FILE* __wrap_stderr = stderr;
}
asm(".hidden _ZTIP11lua_longjmp");

namespace vigil::redis::lua {

// Mirrors Lua's TString. The string's bytes and a terminating zero follow the struct.
struct InternedString {
  InternedString* next;
  uint8_t type;
  uint8_t colour;
  uint8_t reserved_word;
  unsigned hash;
  size_t size;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

InternedString* Intern(lua_State* L, const char* bytes,
                       size_t size) asm("__wrap__Z12luaS_newlstrP9lua_StatePKcm");

namespace {

// The next two structs mirror the leading fields of Lua's global_State and lua_State.
struct GlobalState {
  InternedString** buckets;
  uint32_t strings;
  int bucket_count;  // a power of two
  lua_Alloc allocate;
  void* allocator;
  uint8_t current_white;

  InternedString*& BucketOf(unsigned hash) {
    return buckets[hash & static_cast<unsigned>(bucket_count - 1)];
  }
};
struct ThreadState {
  void* next;
  uint8_t type, colour, status;
  void *top, *base;
  GlobalState* global;
};

// Lua's collector alternates between two "white" bits. An object with the non-current white bit is
// garbage.
constexpr uint8_t kWhites = 3;

unsigned HashAllBytes(std::string_view text) {
  auto hash = static_cast<unsigned>(text.size());
  for (size_t i = text.size(); i-- > 0;)
    hash ^= (hash << 5) + (hash >> 2) + static_cast<unsigned char>(text[i]);
  return hash;
}

InternedString* FindString(GlobalState& global, std::string_view text, unsigned hash) {
  for (auto* each = global.BucketOf(hash); each != nullptr; each = each->next) {
    if (each->hash != hash || text != std::string_view(each->bytes(), each->size)) continue;
    const bool garbage = each->colour & kWhites & ~global.current_white;
    if (garbage) each->colour ^= kWhites;  // Resurrect a dead string that is not swept yet.
    return each;
  }
  return nullptr;
}

}  // namespace

InternedString* Intern(lua_State* L, const char* bytes, size_t size) {
  GlobalState& global = *reinterpret_cast<ThreadState*>(L)->global;
  const std::string_view text(bytes, size);
  // The real hash has no seed, so an attacker can make interning very slow with colliding strings.
  // The time limit normally ends such a script, but it cannot interrupt cjson. So once a limit is
  // exceeded inside cjson, skip the lookup, and derive a non-colliding hash from the string count.
  // That may create duplicate strings, which is harmless, because the whole Lua state is about to
  // be discarded.
  unsigned hash = global.strings * 2654435761u;
  if (!Budget::IsResultDiscarded(L)) {
    hash = HashAllBytes(text);
    if (InternedString* found = FindString(global, text, hash)) return found;
  }
  auto* const made =
      static_cast<InternedString*>(luaM_realloc_(L, nullptr, 0, sizeof(InternedString) + size + 1));
  InternedString*& bucket = global.BucketOf(hash);
  const auto white = static_cast<uint8_t>(global.current_white & kWhites);
  *made = {bucket, LUA_TSTRING, white, 0, hash, size};
  made->bytes()[text.copy(made->bytes(), size)] = '\0';
  bucket = made;
  if (++global.strings > static_cast<uint32_t>(global.bucket_count) &&
      global.bucket_count < 1 << 30)
    luaS_resize(L, 2 * global.bucket_count);
  return made;
}

}  // namespace vigil::redis::lua
