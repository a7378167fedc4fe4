#include "vigil/types/hyperloglog.h"

#include "vigil/internal/api/handle_call.h"

namespace vigil {

template <typename Target>
WriteOf<Target, bool> HyperLogLogHandle<Target>::Add(OneString element,
                                                     const AckOptions& options) const {
  return AddMany({&element, 1}, options);
}

template <typename Target>
WriteOf<Target, bool> HyperLogLogHandle<Target>::AddMany(Strings elements,
                                                         const AckOptions& options) const {
  return WriteCall(*this, "hyperloglog.add", options, elements);
}

template <typename Target>
ReadOf<Target, uint64_t> HyperLogLogHandle<Target>::Count(Strings other_keys) const {
  return ReadCall(*this, {"hyperloglog.count", other_keys});
}

template <typename Target>
WriteOf<Target, uint64_t> HyperLogLogHandle<Target>::Merge(Strings other_keys,
                                                           const AckOptions& options) const {
  return WriteCall(*this, {"hyperloglog.merge", other_keys}, options);
}

template class HyperLogLogHandle<WriteCommands>;
template class HyperLogLogHandle<Async>;

}  // namespace vigil
