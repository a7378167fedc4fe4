// Log: the log of a modelled member: at most eight records, in one 64-bit word.
//
// A record is one byte: {epoch, kind, target}. As in protocol.md, its (epoch, index) determines its
// content. Two records with the same (epoch, index) and different content are the violation that
// invariants.h looks for.
#ifndef VIGIL_TESTS_MODEL_LOG_H_
#define VIGIL_TESTS_MODEL_LOG_H_

#include <compare>
#include <cstdint>

namespace vigil::model {

// An epoch (number and leader) as an ordinal from 1; 0: none. Scope::NumberOf returns the number.
using Epoch = uint8_t;
inline constexpr int kEpochs = 5;
inline constexpr int kRecords = 8;

enum class Kind : uint8_t { kEpochRecord, kWrite, kJoint, kFinal };

struct Record {
  Epoch epoch = 0;
  Kind kind = Kind::kEpochRecord;
  // kJoint, kFinal: an index of Scope::targets. kEpochRecord: the new identities that it records
  // (Member::new_identity).
  uint8_t target = 0;
  friend bool operator==(const Record&, const Record&) = default;
};

// The position of the last record of a log; {} if the log is empty.
struct Position {
  uint8_t value = 0;
  Position() = default;
  Position(Epoch epoch, int index) : value(static_cast<uint8_t>(epoch << 4 | index)) {}
  Epoch epoch() const { return value >> 4; }
  int index() const { return value & 15; }
  friend auto operator<=>(const Position&, const Position&) = default;
};

class Log {
 public:
  int size() const;
  bool empty() const { return bytes_ == 0; }
  // REQUIRES: 1 <= index <= size().
  Record At(int index) const;
  Position LastPosition() const;
  Log Prefix(int size) const;
  bool StartsWith(const Log& prefix) const;
  // The first index of `epoch`; 0: it has none.
  int FirstIndexOf(Epoch epoch) const;
  // All that its epoch records have recorded.
  uint8_t NewIdentities() const;
  // REQUIRES: size() < kRecords.
  void Append(const Record& record);
  // This log, followed by what `other` has after its end, up to `size`.
  Log ContinuedBy(const Log& other, int size) const;

  friend bool operator==(const Log&, const Log&) = default;

 private:
  uint64_t bytes_ = 0;  // record i in byte i - 1; no record is 0
};

// "In the last epoch that both histories share, the smaller of their last indexes in it." The same
// decision as vigil::CommonIndex.
int CommonIndex(const Log& a, const Log& b);

// The history of `a`, a list of (epoch, first index), begins that of `b`.
bool HistoryBegins(const Log& a, const Log& b);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_LOG_H_
