// ReadIndex: how a master makes sure, before it answers a read, that it still is the master.
//
//   a read arrives ─▶ a round begins: its number goes out to every replica
//                     each echoes it, if its promise is exactly this epoch
//                     a quorum, with the master ──▶ the read must see the log up to
//                                                   where it was when the read arrived
//
// This proves that no newer master acknowledged a write before the read arrived. A newer master
// would have fenced at least one member of the quorum, and that member would not have echoed. One
// round serves all reads that wait for it, but a read never joins a round that began before the
// read arrived (Raft's thesis, section 6.4; etcd's ReadIndex).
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

// Identifies this node as the reader. A replica is identified by the LinkId of its stream.
inline constexpr LinkId kOwnReads = 0;

class ReadIndex {
 public:
  struct Answer {
    LinkId reader = kOwnReads;
    uint64_t read = 0;  // The answer covers the reader's reads with sequence numbers up to this.
    uint64_t index = 0;
  };

  // `self` is the master.
  ReadIndex(const Configuration& configuration, NodeId self)
      : self_(self), configuration_(configuration) {}

  // The new configuration also applies to rounds that are already in flight.
  void SetConfiguration(const Configuration& configuration) { configuration_ = configuration; }

  // Registers the reads of `reader` numbered up to `read`. `last` is the end of the log. Returns
  // the number of the new round, or 0 if these reads were already registered.
  uint64_t Ask(LinkId reader, uint64_t read, uint64_t last);
  // Returns true if the round for the next Ask() of `reader` may be put off. `awaited` is the number
  // of its newest read that somebody waits for. That read may be new, or may move to the new round.
  bool MayDefer(LinkId reader, uint64_t awaited) const;
  // Records that a replica has echoed `round` in this epoch. Only echoes from members count.
  void OnEcho(NodeId from, uint64_t round);
  // Drops the reads of `reader`, whose stream has ended.
  void Forget(LinkId reader);

  // Removes and returns the reads whose round a quorum has echoed.
  std::vector<Answer> TakeConfirmed();

 private:
  struct Pending {
    Answer answer;
    uint64_t round = 0;
  };
  uint64_t Confirmed() const;

  const NodeId self_;
  Configuration configuration_;
  uint64_t round_ = 0;  // The most recently started round.
  std::map<NodeId, uint64_t> echoed_;
  std::map<LinkId, uint64_t> asked_;
  // Ordered by round. Each reader has at most two entries: one for the round in flight, and one for
  // the reads that have arrived since.
  std::deque<Pending> pending_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_READ_INDEX_H_
