// ModelEscrow: what docs/guarantees.md promises of popped elements, on plain values.
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_ESCROW_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_ESCROW_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/support/collections/call_maker.h"
#include "tests/support/collections/plain_value.h"

namespace vigil::engine {

// What one pop has taken.
struct ModelPop {
  void ReadElements(const MadeCall& call, std::string_view answer) {
    back = TupleReader(call.Decode().arguments).Bool();
    for (TupleReader in(answer); in.More();) {
      PlainElement& element = *elements.emplace(elements.begin());
      (type == ValueType::kList ? element.value : element.name) = in.String();
      if (type == ValueType::kSortedSet) element.score = in.Real();
    }
  }

  // Returns what has become of the elements.
  const char* PutBack(bool lone, PlainValues& values) const {
    const bool fits = !values.contains(key) || values.at(key).type == type;
    if (lone && fits) {
      AddTo(values.emplace(key, PlainValue{type, expires_at}).first->second);
      return "put_backs";
    }
    const std::string kind = type == ValueType::kList  ? "list:"
                             : type == ValueType::kSet ? "set:"
                                                       : "zset:";
    const PlainKey dead(key.first,
                        "__vigil__:undelivered:" + kind + key.second);
    AddTo(values.emplace(dead, PlainValue{type}).first->second);
    return lone ? "changed_types" : "dead_letters";
  }

  void AddTo(PlainValue& value) const {
    std::vector<PlainElement>& all = value.elements;
    for (const PlainElement& element : elements) {
      if (type == ValueType::kList) {
        all.insert(back ? all.end() : all.begin(), element);
      } else if (value.Find(element.name) == nullptr) {
        value.Put(element);
      }
    }
  }

  // Before the pop.
  PlainKey key = {};
  ValueType type = ValueType::kString;
  WallTime expires_at = {};

  bool back = false;
  std::vector<PlainElement> elements =
      {};  // the last that was taken comes first
};

struct ModelEscrow {
  struct Deposit {
    uint64_t index = 0;
    bool lone = false;
    std::vector<ModelPop> pops = {};
  };

  // A flush spares what its own record deposits.
  void Flush(uint8_t database, uint64_t index) {
    for (auto& [name, deposit] : deposits) {
      if (deposit.index == index) continue;
      std::erase_if(deposit.pops,
                    [&](auto& pop) { return pop.key.first == database; });
    }
  }
  void SwapFirstTwoDatabases() {
    for (auto& [name, deposit] : deposits) {
      for (ModelPop& pop : deposit.pops) pop.key.first ^= 1;
    }
  }

  std::map<std::string, Deposit> deposits;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_ESCROW_H_
