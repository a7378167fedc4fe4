// MutationMaker: generates random mutations of a few keys, of every kind and with every condition.
//
// Most mutations have an effect, because there are few keys, and because versions and expiry times
// are often taken from the model.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_MUTATIONS_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_MUTATIONS_H_

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "engine/base/random.h"
#include "engine/record/databases.h"
#include "tests/engine/model/model_store.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

class MutationMaker {
 public:
  static constexpr int kDatabases = 3;  // fewer than the engine has
  static constexpr ModelStore::Limits kLimits = {.key_bytes = 300, .value_bytes = 150'000};

  // `random` and `model` must outlive this object.
  MutationMaker(Random& random, const ModelStore& model) : random_(random), model_(model) {}

  // The views in the result are valid until Forget().
  Mutation Next(int64_t now_ms);
  void Forget() { strings_.clear(); }

  int Database() { return OneIn(8) ? kProtectedDatabase : UnprotectedDatabase(); }
  // One that may be flushed or swapped.
  int UnprotectedDatabase() { return static_cast<int>(random_.Uniform(kDatabases)); }
  std::string_view Key();

 private:
  bool OneIn(uint64_t n) { return random_.Uniform(n) == 0; }
  std::string_view Keep(std::string text) { return strings_.emplace_back(std::move(text)); }
  std::string Value();
  int64_t Expiry(int64_t now_ms);

  Random& random_;
  const ModelStore& model_;
  std::deque<std::string> strings_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_MUTATIONS_H_
