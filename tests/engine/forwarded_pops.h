// Pushes to the key "q", and pops from it as a forwarded write would.
#ifndef VIGIL_TESTS_ENGINE_FORWARDED_POPS_H_
#define VIGIL_TESTS_ENGINE_FORWARDED_POPS_H_

#include <string>
#include <string_view>
#include <vector>

#include "engine/engine.h"
#include "engine/escrow.h"
#include "engine/record/tuple.h"

namespace vigil::engine {

inline Mutation OnQueue(std::string_view call, uint8_t database = 0,
                        std::string_view key = "q") {
  return {.kind = Mutation::Kind::kRule,
          .database = database,
          .key = key,
          .value = call};
}

inline std::vector<std::string> PushJobs(Engine& engine, int count) {
  std::vector<std::string> jobs;
  for (int i = 0; i < count; ++i) {
    jobs.push_back(std::to_string(i));
    const std::string push =
        EncodeTuple("list.push", false, true, false, true, jobs.back());
    engine.Mutate(OnQueue(push), MonoTime::InfiniteFuture()).IgnoreError();
  }
  return jobs;
}

inline std::vector<std::string> QueuedJobs(Engine& engine, uint8_t database = 0,
                                           std::string_view key = "q") {
  const auto range = engine.Query(
      OnQueue(EncodeTuple("list.range", false, 0, -1), database, key));
  std::vector<std::string> jobs;
  for (TupleReader in(range.value().tuple); in.More();)
    jobs.emplace_back(in.String());
  return jobs;
}

// Its deposit has expired from the start.
inline DedupEntry Depositing(const std::string& deposit) {
  return {.key = "once/1",
          .check = [](const KeyState&) { return absl::OkStatus(); },
          .value = [](const auto&, auto) { return std::string(); },
          .deposit = deposit,
          .deposit_expires_at = {1}};
}

inline MutationResult PopIntoEscrow(Engine& engine, const std::string& deposit,
                                    std::string_view call) {
  DedupEntry dedup = Depositing(deposit);
  return engine.Mutate(OnQueue(call), MonoTime::InfiniteFuture(), &dedup)
      .value();
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_FORWARDED_POPS_H_
