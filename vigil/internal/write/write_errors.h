// Builds the write errors that carry a payload: the name and address of the master, or the receipt
// of a write whose outcome is unknown. MasterOf and ReceiptOf (node.h) read the payloads.
#ifndef VIGIL_INTERNAL_WRITE_WRITE_ERRORS_H_
#define VIGIL_INTERNAL_WRITE_WRITE_ERRORS_H_

#include "absl/status/status.h"
#include "vigil/node.h"
#include "vigil/status.h"

namespace vigil {

absl::Status NotMasterError(const RoleView& view);
absl::Status WithReceipt(absl::Status status, const Receipt& receipt);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WRITE_ERRORS_H_
