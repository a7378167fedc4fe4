// The *offer* of a store: the Ack that a write gets if it names none. vigil/ack.h has the table.
//
// Every node works out the offer, but only the master's result counts for a write. The other nodes
// need theirs for the limit on the age of reads.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_OFFER_H_
#define VIGIL_INTERNAL_WRITE_OFFER_H_

#include "engine/command/acks.h"
#include "sentinel/protocol/status.h"
#include "vigil/ack.h"
#include "vigil/options.h"

namespace vigil {

// Returns false if the user has chosen not to depend on the disk.
inline bool ReliesOnDisk(const Options& options) {
  return options.fsync != Fsync::kNever &&
         options.on_storage_failure != OnStorageFailure::kContinueInMemory;
}

// Returns Options::default_ack. A private store without a directory will never offer more than
// kMemory, so its writes need not ask.
inline Ack DefaultAckOf(const Options& options) {
  const bool offers_nothing = options.is_private() && options.data_dir.empty();
  return offers_nothing && options.default_ack == Ack::kDefault ? Ack::kMemory
                                                                : options.default_ack;
}

inline Ack OfferOfPrivateStore(bool has_disk, bool relies_on_disk) {
  return has_disk && relies_on_disk ? Ack::kDisk : Ack::kMemory;
}

// Returns the offer of a group in the strict mode. WriteAdmission::offer() accounts for the mode,
// which must be read together with the other terms of a write.
inline Ack OfferOfGroup(const sentinel::Voters& voters, bool has_disk, bool relies_on_disk) {
  if (!relies_on_disk) return Ack::kInSync;
  // A voter that has never answered is assumed to be like this node.
  if (!voters.one_lacks_disk && (voters.are_all_known || has_disk)) return Ack::kInSyncDurable;
  // A member that keeps its directory through a power cut or a disk error must keep the write, too.
  return internal::WithDisksIfAny(Ack::kInSync, voters.one_has_disk || !voters.are_all_known);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_OFFER_H_
