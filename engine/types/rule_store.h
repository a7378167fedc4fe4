// RuleStore: the keys on which a rule works. A transaction implements it.
#ifndef VIGIL_ENGINE_TYPES_RULE_STORE_H_
#define VIGIL_ENGINE_TYPES_RULE_STORE_H_

#include <cstdint>
#include <string_view>

#include "engine/base/clock.h"
#include "engine/mutation/mutation.h"

namespace vigil::engine {

class RuleStore {
 public:
  // It stands still.
  virtual WallTime now() = 0;
  // What expires up to this time is gone. It is now(), unless an external replica is written.
  virtual WallTime expiry_cutoff() { return now(); }
  virtual uint8_t Physical(int database) const = 0;
  // A key or a page, with the writes so far. Valid until the next write.
  virtual KeyState Find(uint8_t physical, std::string_view key) = 0;
  // For a collection under this key that gets its first page.
  virtual uint64_t NewCollectionId(uint8_t physical, std::string_view key) = 0;

 protected:
  ~RuleStore() = default;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_RULE_STORE_H_
