// OneWrite: runs a command on the keys that a test has put there, and tells its effects.
#ifndef VIGIL_TESTS_ENGINE_TYPES_ONE_WRITE_H_
#define VIGIL_TESTS_ENGINE_TYPES_ONE_WRITE_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/mutation.h"
#include "tests/support/workbench.h"

namespace vigil::engine {

class OneWrite : private Clock {
 public:
  static constexpr WallTime kNow{1000};
  static constexpr uint64_t kVersion = 7;  // of all that are present

  explicit OneWrite(const WriteLimits& limits) : limits_(limits) {}

  absl::Status Run(const internal::Command& command) {
    Workbench bench(limits_, *this);
    while (bench.last_index() < kVersion) {
      bench.With([&](Workspace& workspace) {
        for (const auto& [name, state] : present) {
          workspace.draft().Put(workspace.Locate({name.second, {name.first}}), state.value,
                                state.expires_at, state.type);
        }
        return true;
      });
    }
    absl::Status status;
    bench.With([&](Workspace& workspace) {
      status = bench.Execute(command, workspace, outcome);
      effects.clear();
      for (const Draft::Change& change : workspace.draft().changes())
        effects.push_back(TextOf(change.effect));
      return false;
    });
    return status;
  }

  std::map<std::pair<int, std::string>, KeyState> present;
  internal::Outcome outcome;
  // In order: "0/key=value", "0/key=value until 5000" or "0/key deleted".
  std::vector<std::string> effects;

 private:
  static std::string TextOf(const RecordView& effect) {
    std::string text = absl::StrCat(effect.database, "/").append(effect.key);
    if (effect.type == RecordType::kDelete) return text + " deleted";
    text.append("=").append(effect.value);
    if (effect.expires_at != WallTime{}) absl::StrAppend(&text, " until ", effect.expires_at.ms);
    return text;
  }
  MonoTime Mono() const override { return {1}; }
  WallTime Wall() const override { return kNow; }

  const WriteLimits limits_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_TYPES_ONE_WRITE_H_
