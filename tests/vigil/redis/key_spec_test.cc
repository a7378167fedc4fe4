// What a command locks. The differential test compares the keys with Redis'.
#include "vigil/redis/dispatch/key_spec.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Each key with its database.
std::string LockedBy(KeySpec spec, std::string_view line) {
  const std::vector<std::string> words = SplitWords(line).value();
  const std::vector<std::string_view> arguments(words.begin(), words.end());
  Plan plan;
  plan.Add({"", -1, kWrite | kIsData, {}, spec}, arguments, /*database=*/0,
           *Node::Open({.databases = 4}).value());
  if ((plan.flags & kAllKeys) != 0) return "all";
  std::string locked;
  for (const KeyName& key : plan.keys) locked += Concat({key.name, std::to_string(key.database)});
  return locked;
}

TEST(KeySpec, ACommandLocksOnlyItsKeysWhateverItsArguments) {
  const struct {
    KeySpec spec;
    std::string_view line, locked;
  } cases[] = {
      {{1, -2, 1}, "blpop a b 0", "a0b0"},
      {KeySpec::Counted(1), "lmpop 2 a b left", "a0b0"},
      {KeySpec::Counted(1), "zunion 3 a b", ""},
      {KeySpec::Counted(1), "zunion 9223372036854775807 a", ""},
      {KeySpec::Counted(1), "zunion -1 a", ""},
      {KeySpec::Counted(2), "blmpop 0", ""},
      {KeySpec::StoreCounted(), "zunionstore d 2 a b", "d0a0b0"},
      {KeySpec::Streams(), "xread count 1 STREAMS a streams 0 0", "a0streams0"},
      {KeySpec::Streams(), "xreadgroup noack group streams streams streams a >", "a0"},
      {KeySpec::Streams(), "xread count 1 streams", ""},
      {KeySpec::StoreOption(5), "georadiusbymember a store 1 m store b storedist c", "a0c0"},
      {KeySpec::Sort(), "sort a by store get # store b", "a0b0"},
      {KeySpec::Sort(), "sort a limit 0 1 get w*", "all"},
      {KeySpec::Sort(), "sort a store", "a0"},
      {KeySpec::Copy(), "copy a b db 1 replace db 3", "a0b0b3"},
      {KeySpec::Move(), "move a 3", "a0a3"},
      {KeySpec::Move(), "move a 4", "a0"},
  };
  for (const auto& each : cases)
    EXPECT_EQ(LockedBy(each.spec, each.line), each.locked) << each.line;
}

}  // namespace
}  // namespace vigil::redis
