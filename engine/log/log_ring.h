// LogRing: the newest part of the log, in memory, as encoded records.
//
//     first_index()                              last_index()
//     | chunk ......... | chunk ......... | chunk ....|      |
//       dropped from here                        appended here
//
// A chunk's bytes never move and never change once written. So a reader takes a View under the
// owner's lock, and reads the bytes after releasing it.
//
// Thread-safety: thread-compatible. The bytes of a View may be read at any time.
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
  // Chunks are large enough that a new chunk is rarely needed (every 1700 records of 150 bytes).
  // They are small enough that keeping one chunk beyond the limit does not matter.
  static constexpr size_t kChunkBytes = 256 << 10;

  // Keeps the bytes of a chunk alive while somebody may still read them.
  using Keep = std::shared_ptr<const void>;

  // A run of records, with references that keep their chunks alive.
  class View {
   public:
    // Returns the records as a slice. A single large record is shared, and other records are
    // copied.
    LogSlice Slice() const;
    size_t bytes() const;

   private:
    friend class LogRing;
    uint64_t first_ = 0;
    uint64_t last_ = 0;
    std::vector<std::string_view> parts_;
    std::vector<Keep> keep_;
  };

  // A copy of a large record, which later becomes a chunk of the ring. It is made before the
  // owner's lock is taken, because the page faults of a large allocation are slow.
  class Draft {
   public:
    Draft() = default;
    // Allocates room for `capacity` bytes of key and value, which the caller writes to data().
    Draft(size_t capacity, std::shared_ptr<LargeMemory> memory);
    bool empty() const { return chunk_ == nullptr; }
    size_t capacity() const { return empty() ? 0 : chunk_->bytes.capacity() - kHeadroom; }
    char* data() { return chunk_->bytes.data() + kHeadroom; }

   private:
    friend class LogRing;
    static constexpr size_t kHeadroom = EncodedSizeMax(0, 0);
    std::shared_ptr<Chunk> chunk_;
  };
  // Returns true if `record` needs a chunk of its own, and so should be appended through a Draft.
  static bool IsLarge(const RecordView& record) { return record.value.size() >= kChunkBytes; }

  // Creates an empty ring, whose first record will have the index last_index + 1.
  explicit LogRing(uint64_t last_index) : last_(last_index) {}

  // Sets the allocator for new chunks. If it is null, which is the default, chunks come from `new`.
  void AllocateFrom(std::shared_ptr<LargeMemory> memory) { memory_ = std::move(memory); }

  // Trim() appends a copy of what it removes to `trimmed`, unless that is null.
  void CopyTrimmedTo(std::vector<LogSlice>* trimmed) { trimmed_ = trimmed; }
  std::vector<LogSlice>* trimmed() const { return trimmed_; }

  uint64_t first_index() const { return chunks_.empty() ? last_ + 1 : chunks_.front()->first; }
  uint64_t last_index() const { return last_; }
  // Memory in use: the records, their offsets, and the unused ends of full chunks.
  size_t bytes() const { return bytes_; }

  // Appends `record` under the next index, ignoring record.index. Returns the encoded size.
  size_t Append(const RecordView& record);
  // Like the overload above, but `draft` already holds the record's key and value.
  // REQUIRES: !draft.empty().
  size_t Append(const RecordView& record, Draft draft);
  // Appends one encoded record, which must be the next one.
  size_t AppendEncoded(std::string_view record);

  // Returns a ring with the records up to `last`. The two rings share the chunks that lie wholly
  // below `last`.
  LogRing UpTo(uint64_t last) const;

  // Returns as many whole records as fit into `bytes_max`, but at least one, starting at `from`.
  // REQUIRES: first_index() <= from <= last_index().
  View Read(uint64_t from, size_t bytes_max) const;

  // Removes the oldest chunks until bytes() is at most `bytes_max`, but never the newest chunk, nor
  // one with a record above `upto`. The caller frees the removed chunks when it holds no lock.
  //
  // A large record is counted as at most just over half of `bytes_max`. Otherwise it would evict
  // the records before it, and the next record would evict it, before any replica could read them.
  //
  // If `coming` is nonzero, trims as if a large record of that size had been appended.
  [[nodiscard]] std::vector<Keep> Trim(uint64_t upto, size_t bytes_max, size_t coming = 0);

 private:
  struct Chunk {
    Chunk(size_t capacity, std::shared_ptr<LargeMemory> memory)
        : bytes(capacity, std::move(memory)) {
      // Reserve now, so that adding the first record cannot fail and leave the chunk empty.
      offsets.reserve(1);
    }

    uint64_t first = 0;
    Buffer bytes;
    std::vector<uint32_t> offsets;  // where each record begins

    uint64_t last() const { return first + offsets.size() - 1; }
    bool large() const { return bytes.capacity() > kChunkBytes; }
    size_t unused = 0;  // The unused capacity of this chunk. Set when the next chunk begins.
    size_t held() const { return bytes.size() + unused + offsets.size() * sizeof(offsets[0]); }
    size_t record_bytes() const { return bytes.size() - offsets[0]; }
    size_t End(size_t nth) const {
      return nth + 1 < offsets.size() ? offsets[nth + 1] : bytes.size();
    }
  };

  // Returns a chunk with room for a record of up to `bytes` bytes.
  Chunk& Reserve(size_t bytes);
  // Makes `chunk` the newest one.
  Chunk& Begin(std::shared_ptr<Chunk> chunk);
  Chunk& Begin(size_t bytes);  // Allocates a chunk with room for `bytes`, and makes it the newest.
  size_t Appended(Chunk& chunk, size_t offset);

  uint64_t last_;
  size_t bytes_ = 0;
  size_t largest_ = 0;  // The largest capacity of any chunk so far.
  std::deque<std::shared_ptr<Chunk>> chunks_;
  std::shared_ptr<LargeMemory> memory_;
  std::vector<LogSlice>* trimmed_ = nullptr;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_LOG_RING_H_
