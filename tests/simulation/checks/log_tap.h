// LogTap: gives the checks every record that is appended to the log of one engine.
//
// A record is either still in the engine's memory, or the engine has left a copy here
// (EngineOptions::trimmed_log). So it does not matter how small the log is, whether there is a
// disk, or how much is written between two calls of Take().
//
// Thread-compatible. Lifetime: it outlives the engine.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_LOG_TAP_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_LOG_TAP_H_

#include <cstdint>
#include <utility>
#include <vector>

#include "engine/engine.h"

namespace vigil::simulation {

class LogTap {
 public:
  void Attach(engine::EngineOptions& options) { options.trimmed_log = &trimmed_; }

  // The engine has loaded its log, or replaced it by that of another node. Those records were taken
  // where they were first appended.
  void SkipToEnd(const engine::Engine& engine) {
    trimmed_.clear();
    taken_ = engine.last_index();
  }

  // The records since the last call, in their order. The first slice may begin with older ones.
  std::vector<engine::LogSlice> Take(const engine::Engine& engine) {
    std::vector<engine::LogSlice> slices = std::exchange(trimmed_, {});
    std::erase_if(slices, [&](const auto& old) { return old.last <= taken_; });
    if (!slices.empty()) taken_ = slices.back().last;
    if (taken_ < engine.last_index())
      slices.push_back(engine.ReadRecentLog(taken_ + 1, SIZE_MAX).value());
    taken_ = engine.last_index();
    return slices;
  }

 private:
  std::vector<engine::LogSlice> trimmed_;
  uint64_t taken_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_LOG_TAP_H_
