// A KeyObserver is notified when keys may have changed. Implementations must be thread-safe.
#ifndef VIGIL_ENGINE_KEYSPACE_KEY_OBSERVER_H_
#define VIGIL_ENGINE_KEYSPACE_KEY_OBSERVER_H_

#include <cstdint>
#include <string_view>

namespace vigil::engine {

class KeyObserver {
 public:
  // Called under the lock of the key's shard. `database` is a physical number, and may be an
  // internal database. `by_command` is false if the key expired, was evicted, or was restored when
  // this node undid writes that a failover had lost.
  virtual void OnChange(uint8_t database, std::string_view key, bool by_command) = 0;
  virtual void OnAnyChange() = 0;

 protected:
  ~KeyObserver() = default;
};

// An observer that does nothing. It saves each write a null check.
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
