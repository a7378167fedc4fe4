// KeyHandle: what works on keys of several types. See handle.h for what holds for all
// handles.
//
//   node->Key("cart:42").CopyTo({"cart:42", 3});  // into database 3
#ifndef VIGIL_KEY_H_
#define VIGIL_KEY_H_

#include "vigil/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

struct CopyOptions {
  bool replace = false;  // overwrite the destination if it exists
  Ack ack = Ack::kMemory;
  absl::Duration timeout = absl::Seconds(5);
};

template <typename Target = WriteCommands>
class KeyHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;

  // Copies the value and its expiry (COPY). As in every KeyName, the database of `to` is 0
  // unless it is given. False: this key does not exist, or `to` does and is not replaced.
  // kInvalidArgument: `to` is this key, or the value does not fit into a batch.
  WriteOf<Target, bool> CopyTo(const KeyName& to,
                               const CopyOptions& options = {}) const {
    return this->Write({"key.copy", {&to.name, 1}, to.database}, options,
                       options.replace, false);
  }
  // Likewise, and deletes this key (MOVE). Within a database use Rename, which takes a
  // collection of any size.
  WriteOf<Target, bool> MoveTo(const KeyName& to,
                               const CopyOptions& options = {}) const {
    return this->Write({"key.copy", {&to.name, 1}, to.database}, options,
                       options.replace, true);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_KEY_H_
