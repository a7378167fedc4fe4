// What a replica's Redis port asks the master to run: any bytes get an answer or an error.
#include <tuple>

#include "engine/base/tuple.h"
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/dispatch/service.h"

namespace vigil::fuzz::redis_forwarding_fuzz {

void TryOne(std::string_view bytes) {
  static redis::Service& service = []() -> redis::Service& {
    Options options;
    options.max_value_bytes = 64 << 10;
    auto* const made = new redis::Service(Node::Open(options).value().release(),
                                          {.script_time_limit = absl::Milliseconds(50)});
    redis::AddAllCommands(made->commands());
    return *made;
  }();
  const auto run = [&](Transaction& data) {
    const auto answer = redis::RunForwarded(service, data, bytes);
    Require(!answer.ok() || !answer->empty(), "an answer");
    return absl::AbortedError("each input finds an empty store");
  };
  // The sender chooses the scope, too.
  for (const bool all_keys : {false, true})
    Hooks(*service.node()).Transact({"k"}, run, {.all_keys = all_keys}).IgnoreError();
}

std::vector<std::string> Seeds() {
  const std::vector<std::tuple<std::string, int, int>> watched = {{"k", 0, 0}};
  const std::vector<std::vector<std::string>> commands = {{"rpush", "k", "a", "b"},
                                                          {"select", "1"},
                                                          {"blpop", "k", "0"},
                                                          {"ping"},
                                                          {"eval", "return 1", "0"}};
  std::string seed;
  internal::TupleWriter(seed).Add(
      std::tuple(0, true, 1000, watched, commands, std::string("~k +@all (%R~[a]* +get)")));
  return {seed};
}

const bool kAdded = Add({"redis_forwarding", TryOne, Seeds});

}  // namespace vigil::fuzz::redis_forwarding_fuzz
