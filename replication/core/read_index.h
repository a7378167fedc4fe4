// ReadIndex: how a master makes sure, before it answers a read, that it still
// is the master.
//
//   a read arrives ─▶ a round begins: its number goes out to every replica
//                     each echoes it, if its promise is exactly this epoch
//                     C members, itself included ─▶ the read may see the log up to
//                                                   where it was when the read arrived
//
// So no newer master can have acknowledged a write before the read arrived: it
// would have fenced F members by then, and one of these C, which would not have
// echoed. One round serves all reads that wait for it, and a read never joins a
// round that began before it (Raft's thesis, section 6.4; etcd's ReadIndex).
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_READ_INDEX_H_
#define VIGIL_REPLICATION_CORE_READ_INDEX_H_

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "replication/protocol/action.h"
#include "replication/protocol/configuration.h"

namespace vigil::replication {

// The reader of this node's own reads. A replica that reads is named by its
// stream.
inline constexpr LinkId kOwnReads = 0;

class ReadIndex {
 public:
  struct Answer {
    LinkId reader = kOwnReads;
    uint64_t read = 0;  // answers the reader's reads up to this number
    uint64_t index = 0;
  };

  // `self` is the master.
  ReadIndex(const Configuration& configuration, NodeId self)
      : self_(self), configuration_(configuration) {}

  // Rounds that are under way need a quorum of `configuration`, too.
  void SetConfiguration(const Configuration& configuration) { configuration_ = configuration; }

  // Reads of `reader` up to the number `read` have arrived, and the log ends at
  // `last`. Returns the round that begins now, or 0 if they have been asked for
  // before.
  uint64_t Ask(LinkId reader, uint64_t read, uint64_t last);
  // A formed replica has read `round` in this epoch. It counts if it is a
  // member.
  void OnEcho(NodeId from, uint64_t round);
  // The stream of `reader` has ended.
  void Forget(LinkId reader);

  // Removes and returns the reads that are confirmed.
  std::vector<Answer> TakeConfirmed();

 private:
  struct Pending {
    Answer answer;
    uint64_t round = 0;
  };
  uint64_t Confirmed() const;

  const NodeId self_;
  Configuration configuration_;
  uint64_t round_ = 0;  // the last one that has begun
  std::map<NodeId, uint64_t> echoed_;
  std::map<LinkId, uint64_t> asked_;
  // In the order of their rounds. At most two for each reader: one for the
  // round under way, and one for the reads that have arrived since.
  std::deque<Pending> pending_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_READ_INDEX_H_
