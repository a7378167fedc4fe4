// Identifies the present boot of the machine: after another boot, data that was
// not synced may be gone.
#ifndef VIGIL_INTERNAL_CONFIG_BOOT_IDENTITY_H_
#define VIGIL_INTERNAL_CONFIG_BOOT_IDENTITY_H_

#include <string>

namespace vigil {

// Returns a word that stays the same until the kernel starts again. If the
// system does not have one, returns a new word each time, which is safe: it
// looks like another boot.
std::string BootIdentity();

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_BOOT_IDENTITY_H_
