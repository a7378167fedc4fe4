// SharedDecodes: lets the callers that need the object of one value at the same time decode that value
// once ("single flight"). The ObjectTable cannot do so: it learns of an object only after the decode,
// and may decline the object.
//
// Thread-safety: thread-safe. Lifetime: it outlives its flights. A flight keeps its last object for as
// long as any caller holds the flight.
#ifndef VIGIL_INTERNAL_CACHE_SHARED_DECODES_H_
#define VIGIL_INTERNAL_CACHE_SHARED_DECODES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/mutex.h"
#include "engine/record/cache_entry.h"
#include "vigil/internal/cache/named_cache.h"
#include "vigil/untyped_cache.h"

namespace vigil {

class SharedDecodes {
  // The addresses of the cache and of the decoder, and the application's key.
  using Name = std::tuple<uintptr_t, uintptr_t, std::string>;

 public:
  // The decodes of one key by one decoder.
  class Flight {
   public:
    Flight(SharedDecodes& owner, Name name) : owner_(owner), name_(std::move(name)) {}
    ~Flight();
    Flight(const Flight&) = delete;
    Flight& operator=(const Flight&) = delete;

    // Waits until no other caller decodes. Returns the last object, without `space_used`, if that
    // object has this `id`. Otherwise returns decode().
    internal::DecodedObject Run(engine::ValueId id,
                                absl::FunctionRef<internal::DecodedObject()> decode);

   private:
    friend SharedDecodes;

    SharedDecodes& owner_;
    const Name name_;
    Mutex mu_;  // Serializes the calls of the decoder.
    engine::ValueId id_ ABSL_GUARDED_BY(mu_);
    std::shared_ptr<const void> object_ ABSL_GUARDED_BY(mu_);
  };

  // Returns the flight that other callers hold, or else a new one. `cache` must outlive the flight.
  std::shared_ptr<Flight> Join(const NamedCache& cache, std::string_view key,
                               internal::ObjectDecoder decoder);

 private:
  Mutex mu_;
  std::map<Name, std::weak_ptr<Flight>> flights_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_SHARED_DECODES_H_
