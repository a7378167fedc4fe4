#include "vigil/redis/lua/script_cache.h"

#include <memory>
#include <string>

#include "gtest/gtest.h"

namespace vigil::redis::lua {
namespace {

TEST(ScriptCache, EvictsTheOldestScriptsOfEvalBeforeLoadedOnes) {
  using enum ScriptCache::Origin;
  ScriptCache cache(35'000);
  const auto add = [&](const char* sha, ScriptCache::Origin origin) {
    cache.Add(std::make_shared<Script>(Script{.sha = sha, .body = std::string(10'000, ' ')}),
              origin);
    std::string kept;
    for (const char* name : {"a", "b", "c", "d", "e", "f"}) {
      if (cache.Find(name) != nullptr) kept += name;
    }
    return kept;
  };
  add("a", kLoad);
  add("a", kEval);  // it stays a loaded one
  add("b", kEval);
  EXPECT_EQ(add("c", kEval), "abc");
  EXPECT_EQ(add("d", kLoad), "acd");
  EXPECT_EQ(add("e", kLoad), "ade");
  EXPECT_EQ(add("f", kEval), "def");
  cache.Clear();
  add("a", kEval);
  EXPECT_EQ(add("b", kEval), "ab");
}

}  // namespace
}  // namespace vigil::redis::lua
