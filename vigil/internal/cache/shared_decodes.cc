#include "vigil/internal/cache/shared_decodes.h"

namespace vigil {

SharedDecodes::Flight::~Flight() {
  const MutexLock lock(owner_.mu_);
  // The name may already belong to another flight.
  const auto found = owner_.flights_.find(name_);
  if (found != owner_.flights_.end() && found->second.expired()) owner_.flights_.erase(found);
}

internal::DecodedObject SharedDecodes::Flight::Run(
    engine::ValueId id, absl::FunctionRef<internal::DecodedObject()> decode) {
  if (!id) return decode();
  // The destructor of an object may call the cache, so it must run after the lock is released.
  std::shared_ptr<const void> previous;
  const MutexLock lock(mu_);
  if (id == id_) return {object_};
  internal::DecodedObject decoded = decode();
  id_ = id;
  previous = std::exchange(object_, decoded.object);
  return decoded;
}

std::shared_ptr<SharedDecodes::Flight> SharedDecodes::Join(const NamedCache& cache,
                                                           std::string_view key,
                                                           internal::ObjectDecoder decoder) {
  // Created before the lock is taken, because its destructor takes the lock, too.
  auto fresh = std::make_shared<Flight>(
      *this, Name(reinterpret_cast<uintptr_t>(&cache), reinterpret_cast<uintptr_t>(decoder), key));
  const MutexLock lock(mu_);
  std::weak_ptr<Flight>& known = flights_[fresh->name_];
  if (std::shared_ptr<Flight> running = known.lock()) return running;
  known = fresh;
  return fresh;
}

}  // namespace vigil
