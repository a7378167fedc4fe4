// KeyObserver: is told when keys may have changed. Thread-safe.
#ifndef VIGIL_ENGINE_KEYSPACE_KEY_OBSERVER_H_
#define VIGIL_ENGINE_KEYSPACE_KEY_OBSERVER_H_

#include <cstdint>
#include <string_view>

namespace vigil::engine {

class KeyObserver {
 public:
  // Under the lock of the key's shard. `database` is physical, and may be hidden.
  // Not `by_command`: the key expires, is evicted, or is rewound.
  virtual void OnChange(uint8_t database, std::string_view key, bool by_command) = 0;
  virtual void OnAnyChange() = 0;

 protected:
  ~KeyObserver() = default;
};

// Spares each write the question whether there is an observer.
class NoObserver final : public KeyObserver {
 public:
  static KeyObserver* Get() {
    static constinit NoObserver none;
    return &none;
  }
  void OnChange(uint8_t, std::string_view, bool) override {}
  void OnAnyChange() override {}
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_KEY_OBSERVER_H_
