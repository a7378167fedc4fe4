// How vigil-cli prints a collection: a line for each element, with tabs between its parts.
#ifndef VIGIL_CLI_COLLECTION_TEXT_H_
#define VIGIL_CLI_COLLECTION_TEXT_H_

#include "absl/status/status.h"
#include "vigil/client.h"

namespace vigil::cli {

// It reads from the master, in steps: what is written meanwhile may or may not show.
absl::Status PrintCollection(Client& client, const KeyName& key);

}  // namespace vigil::cli

#endif  // VIGIL_CLI_COLLECTION_TEXT_H_
