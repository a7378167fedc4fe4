// Marks a kResourceExhausted error as temporary: there will be room when the
// disk has caught up with the log, when the memory of large values has been
// freed, or when the group has caught up with its master. The caller may wait
// and try again.
#ifndef VIGIL_ENGINE_BASE_NO_ROOM_H_
#define VIGIL_ENGINE_BASE_NO_ROOM_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace vigil::engine {

inline constexpr char kNoRoomPayload[] = "vigil/no-room";

inline absl::Status NoRoomError(const std::string& why) {
  absl::Status status = absl::ResourceExhaustedError(why);
  status.SetPayload(kNoRoomPayload, absl::Cord());
  return status;
}

inline bool IsNoRoom(const absl::Status& status) {
  return status.GetPayload(kNoRoomPayload).has_value();
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_BASE_NO_ROOM_H_
