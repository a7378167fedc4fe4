// LogRing: the newest part of the log, in memory, as encoded records.
//
//     first_index()                              last_index()
//     | chunk ......... | chunk ......... | chunk ....|      |
//       dropped from here                        appended here
//
// A chunk's bytes never move and never change once written. So a reader takes a
// View under the owner's lock, and reads the bytes after releasing it.
//
// Thread-safety: thread-compatible. The bytes of a View may be read at any
// time.
// Errors: an append that throws std::bad_alloc has changed nothing. Trim() does not throw.
#ifndef VIGIL_ENGINE_LOG_LOG_RING_H_
#define VIGIL_ENGINE_LOG_LOG_RING_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/memory/buffer.h"
#include "engine/memory/large_memory.h"
#include "engine/record/record.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class LogRing {
  struct Chunk;

 public:
  // Large enough that beginning one is rare (every 1700 records of 150 bytes),
  // small enough that the chunk kept beyond the limit does not matter.
  static constexpr size_t kChunkBytes = 256 << 10;

  // Keeps the bytes of a chunk alive while somebody may still read them.
  using Keep = std::shared_ptr<const void>;

  // A run of records and what keeps its bytes alive.
  class View {
   public:
    // Shares the bytes of a large record, and copies others.
    LogSlice Slice() const;
    size_t bytes() const;

   private:
    friend class LogRing;
    uint64_t first_ = 0;
    uint64_t last_ = 0;
    std::vector<std::string_view> parts_;
    std::vector<Keep> keep_;
  };

  // A copy of a large record, made before the owner's lock is taken: the first
  // use of much memory takes the system long. It becomes a chunk of the ring.
  class Draft {
   public:
    Draft() = default;  // empty
    // With room for so many bytes of key and value, which the caller writes to data().
    Draft(size_t capacity, std::shared_ptr<LargeMemory> memory);
    bool empty() const { return chunk_ == nullptr; }
    size_t capacity() const { return empty() ? 0 : chunk_->bytes.capacity() - kHeadroom; }
    char* data() { return chunk_->bytes.data() + kHeadroom; }

   private:
    friend class LogRing;
    static constexpr size_t kHeadroom = EncodedSizeMax(0, 0);
    std::shared_ptr<Chunk> chunk_;
  };
  // Whether a record is worth a Draft: it gets a chunk of its own in any case.
  static bool IsLarge(const RecordView& record) { return record.value.size() >= kChunkBytes; }

  // Empty; the first record will be last_index + 1.
  explicit LogRing(uint64_t last_index) : last_(last_index) {}

  // Where new chunks get their memory. Null, as at first: from `new`.
  void AllocateFrom(std::shared_ptr<LargeMemory> memory) { memory_ = std::move(memory); }

  // Trim() appends a copy of what it removes to `trimmed`, unless that is null.
  void CopyTrimmedTo(std::vector<LogSlice>* trimmed) { trimmed_ = trimmed; }
  std::vector<LogSlice>* trimmed() const { return trimmed_; }

  uint64_t first_index() const { return chunks_.empty() ? last_ + 1 : chunks_.front()->first; }
  uint64_t last_index() const { return last_; }
  // Memory in use: the records, their offsets, and the unused ends of full
  // chunks.
  size_t bytes() const { return bytes_; }

  // Encodes `record` with the next index, ignoring its own. Returns
  // the encoded size.
  size_t Append(const RecordView& record);
  // Likewise; `draft` is that of a record with the same key and value.
  // REQUIRES: !draft.empty().
  size_t Append(const RecordView& record, Draft draft);
  // Appends one encoded record, which must be the next one.
  size_t AppendEncoded(std::string_view record);

  // A ring with the records up to `last`. It shares with this one the chunks
  // that lie wholly below `last`.
  LogRing UpTo(uint64_t last) const;

  // Whole records from `from` on: as many as fit into `bytes_max`,
  // but at least one.
  // REQUIRES: first_index() <= from <= last_index().
  View Read(uint64_t from, size_t bytes_max) const;

  // Removes the oldest chunks until bytes() is at most `bytes_max`, but never
  // the newest chunk, nor one with a record above `upto`. The caller frees the
  // removed chunks when it holds no lock.
  //
  // A large record counts as little more than half of `bytes_max` at most.
  // Otherwise it would push out the records before it, and the next would push
  // it out, before any replica could read them.
  //
  // `coming`: trims as if a large record of this size had been appended.
  [[nodiscard]] std::vector<Keep> Trim(uint64_t upto, size_t bytes_max, size_t coming = 0);

 private:
  struct Chunk {
    Chunk(size_t capacity, std::shared_ptr<LargeMemory> memory)
        : bytes(capacity, std::move(memory)) {
      offsets.reserve(1);  // so that no chunk is left without a record
    }

    uint64_t first = 0;
    Buffer bytes;
    std::vector<uint32_t> offsets;  // where each record begins

    uint64_t last() const { return first + offsets.size() - 1; }
    bool large() const { return bytes.capacity() > kChunkBytes; }
    size_t unused = 0;  // bytes at its end, once the next chunk has begun
    size_t held() const { return bytes.size() + unused + offsets.size() * sizeof(offsets[0]); }
    size_t record_bytes() const { return bytes.size() - offsets[0]; }
    size_t End(size_t nth) const {
      return nth + 1 < offsets.size() ? offsets[nth + 1] : bytes.size();
    }
  };

  // The chunk for the next record, which has up to `bytes`.
  Chunk& Reserve(size_t bytes);
  // Makes `chunk` the newest one.
  Chunk& Begin(std::shared_ptr<Chunk> chunk);
  Chunk& Begin(size_t bytes);  // a new one
  size_t Appended(Chunk& chunk, size_t offset);

  uint64_t last_;
  size_t bytes_ = 0;
  size_t largest_ = 0;  // capacity of any chunk so far
  std::deque<std::shared_ptr<Chunk>> chunks_;
  std::shared_ptr<LargeMemory> memory_;
  std::vector<LogSlice>* trimmed_ = nullptr;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_RING_H_
