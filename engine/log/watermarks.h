// Watermarks track the progress of a log. Each watermark is the index of a record.
//
//   visible    the highest index that a read may have seen; it is above `last`
//              while a replica applies records that are not in its log yet
//   last       the newest record of the log in memory
//   persisted  handed to the operating system: survives a killed process
//   durable    synced: survives a crash of the machine
//
// Thread-safety: any thread may read the indexes. SetVisible() has one caller at a time. The Log's
// lock serialises all other methods.
// Invariants: durable <= persisted <= last <= visible. The watermarks decrease only in Reset().
#ifndef VIGIL_ENGINE_LOG_WATERMARKS_H_
#define VIGIL_ENGINE_LOG_WATERMARKS_H_

#include <algorithm>
#include <atomic>
#include <cassert>
#include <cstdint>

namespace vigil::engine {

class Watermarks {
 public:
  // The persisted index at some moment, and the generation of the data set at that moment. If the
  // data set is replaced during a sync, that sync must not advance the new durable index.
  struct Mark {
    uint64_t index = 0;
    uint64_t data_set = 0;
  };

  explicit Watermarks(uint64_t index) { Reset(index); }

  uint64_t visible() const { return std::max<uint64_t>(applying_, last_); }
  uint64_t last() const { return last_; }
  uint64_t persisted() const { return persisted_; }
  uint64_t durable() const { return durable_; }
  Mark persisted_mark() const { return {persisted_, data_set_}; }

  void SetVisible(uint64_t index) { applying_ = std::max<uint64_t>(applying_, index); }
  void SetLast(uint64_t index) {
    assert(index >= last_);
    last_.store(index, kRelease);
  }
  void SetPersisted(uint64_t index) {
    assert(persisted_ <= index && index <= last_);
    persisted_ = index;
  }
  // Returns whether durable() has moved.
  bool SetDurable(const Mark& mark) {
    if (mark.data_set != data_set_ || mark.index <= durable_) return false;
    assert(mark.index <= persisted_);
    durable_ = mark.index;
    return true;
  }
  // Marks the whole log as persisted and durable.
  void SetAllDurable() {
    const uint64_t index = last_;
    persisted_.store(index, kRelease);
    durable_.store(index, kRelease);
  }
  // Begins the log of another data set, which is durable up to `index`.
  void Reset(uint64_t index) {
    ++data_set_;
    last_ = index;
    SetAllDurable();
    applying_ = index;
  }

 private:
  // The memory order for the watermark updates that every write makes. Release order is cheaper
  // than sequential consistency, which needs a locked instruction. It suffices, because the Signal
  // that wakes a waiter orders the stores anyway.
  static constexpr std::memory_order kRelease = std::memory_order_release;

  std::atomic<uint64_t> applying_{0};
  std::atomic<uint64_t> last_{0};
  std::atomic<uint64_t> persisted_{0};
  std::atomic<uint64_t> durable_{0};
  uint64_t data_set_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_WATERMARKS_H_
