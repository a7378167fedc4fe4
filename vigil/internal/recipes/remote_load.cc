#include "vigil/internal/recipes/remote_load.h"

#include "engine/command/requests.h"
#include "vigil/internal/load_request.h"
#include "vigil/internal/recipes/calls.h"

namespace vigil {

Deferred<RemoteLoad::Grant> RemoteLoad::Claim() const {
  const LoadRequest load{key_, options_};
  const auto convert = [](const internal::Outcome& outcome) {
    const auto grant = LoadRequest::Grant::Of(outcome);
    return Grant{grant.lease, grant.may_load};
  };
  return recipes::OneCall<Grant>{CopyCommand(load.Claim().command()), convert}
      .Defer(store_);
}

Deferred<bool> RemoteLoad::Fill(uint64_t lease,
                                const std::optional<std::string>& value) const {
  const LoadRequest load{key_, options_};
  const auto stored = [](const internal::Outcome& outcome) {
    return outcome.As<SetResult>().applied;
  };
  return recipes::OneCall<bool>{
      CopyCommand(load.Fill(lease, value ? &*value : nullptr).command()),
      stored}
      .Defer(store_);
}

}  // namespace vigil
