#include "engine/log/log_ring.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>

#include "engine/base/out_of_memory.h"

namespace vigil::engine {

LogSlice LogRing::View::Slice() const {
  if (parts_.size() == 1 && parts_[0].size() >= kChunkBytes)
    return {first_, last_, SharedBytes(parts_[0], keep_[0])};
  std::string records;
  records.reserve(bytes());
  for (std::string_view part : parts_) records.append(part);
  return {first_, last_, std::move(records)};
}

LogRing::Draft::Draft(size_t capacity, std::shared_ptr<LargeMemory> memory)
    : chunk_(std::make_shared<Chunk>(kHeadroom + capacity, std::move(memory))) {}

LogRing::Chunk& LogRing::Begin(std::shared_ptr<Chunk> chunk) {
  Chunk* const full = chunks_.empty() ? nullptr : chunks_.back().get();
  Chunk& newest = *chunks_.emplace_back(std::move(chunk));
  if (full != nullptr) {
    full->unused = full->bytes.room();
    bytes_ += full->unused;
  }
  newest.first = last_ + 1;
  largest_ = std::max(largest_, newest.bytes.capacity());
  return newest;
}

LogRing::Chunk& LogRing::Reserve(size_t bytes) {
  if (!chunks_.empty()) {
    Chunk& newest = *chunks_.back();
    if (newest.bytes.room() >= bytes) return newest;
  }
  return Begin(bytes);
}

[[gnu::noinline]] LogRing::Chunk& LogRing::Begin(size_t bytes) {
  return Begin(std::make_shared<Chunk>(std::max(bytes, kChunkBytes), memory_));
}

size_t LogRing::Appended(Chunk& chunk, size_t offset) {
  try {
    chunk.offsets.push_back(static_cast<uint32_t>(offset));
  } catch (const std::bad_alloc&) {
    chunk.bytes.Truncate(offset);
    throw;
  }
  ++last_;
  const size_t added = chunk.bytes.size() - offset;
  bytes_ += added + sizeof(chunk.offsets[0]);
  return added;
}

size_t LogRing::Append(const RecordView& record) {
  Chunk& chunk = Reserve(EncodedSizeMax(record.key.size(), record.value.size()));
  const size_t offset = chunk.bytes.size();
  chunk.bytes.Extend(EncodeRecord(record, last_ + 1, chunk.bytes.end()));
  return Appended(chunk, offset);
}

[[gnu::noinline]] size_t LogRing::Append(const RecordView& record, Draft draft) {
  assert(!draft.empty());
  Chunk& chunk = Begin(std::move(draft.chunk_));
  chunk.bytes.Extend(EncodedSizeMax(record.key.size(), record.value.size()));
  RecordView next = record;
  next.index = last_ + 1;
  const size_t offset = FinishDraft(next, chunk.bytes.data());
  // The record starts at `offset` in its chunk. The unused bytes before it take memory, too.
  bytes_ += offset;
  return Appended(chunk, offset);
}

size_t LogRing::AppendEncoded(std::string_view record) {
  Chunk& chunk = Reserve(record.size());
  const size_t offset = chunk.bytes.size();
  chunk.bytes.Append(record);
  return Appended(chunk, offset);
}

LogRing LogRing::UpTo(uint64_t last) const {
  const uint64_t end = std::min(last, last_);
  LogRing prefix(end);
  prefix.memory_ = memory_;
  prefix.largest_ = largest_;
  for (const auto& chunk : chunks_) {
    if (chunk->first > end) break;
    if (chunk->last() < end) {
      prefix.chunks_.push_back(chunk);
    } else {
      // The last chunk is copied, because the original may still be read or appended to.
      const size_t records = end + 1 - chunk->first;
      const size_t bytes = chunk->End(records - 1);
      auto begin = std::make_shared<Chunk>(std::max(bytes, kChunkBytes), memory_);
      begin->first = chunk->first;
      begin->bytes.Append(chunk->bytes.view().substr(0, bytes));
      begin->offsets.assign(chunk->offsets.begin(),
                            chunk->offsets.begin() + static_cast<ptrdiff_t>(records));
      prefix.chunks_.push_back(std::move(begin));
    }
    prefix.bytes_ += prefix.chunks_.back()->held();
  }
  return prefix;
}

size_t LogRing::View::bytes() const {
  size_t bytes = 0;
  for (const std::string_view part : parts_) bytes += part.size();
  return bytes;
}

LogRing::View LogRing::Read(uint64_t from, size_t bytes_max) const {
  assert(first_index() <= from && from <= last_index());
  View view;
  view.first_ = from;
  view.last_ = from - 1;
  auto it =
      std::upper_bound(chunks_.begin(), chunks_.end(), from,
                       [](uint64_t index, const auto& chunk) { return index < chunk->first; });
  for (--it; it != chunks_.end(); ++it) {
    const Chunk& chunk = **it;
    const size_t nth = view.last_ + 1 - chunk.first;
    const size_t begin = chunk.offsets[nth];
    const bool first_part = view.parts_.empty();
    // Find the last record that fits into the remainder of bytes_max.
    size_t taken = nth;
    if (bytes_max >= chunk.bytes.size() - begin) {
      taken = chunk.offsets.size();
    } else {
      const auto limit = std::upper_bound(chunk.offsets.begin() + static_cast<ptrdiff_t>(nth),
                                          chunk.offsets.end(), begin + bytes_max);
      taken = static_cast<size_t>(limit - chunk.offsets.begin()) - 1;
      if (taken == nth && first_part) taken = nth + 1;
    }
    if (taken == nth) break;
    const size_t end = chunk.End(taken - 1);
    view.parts_.push_back(chunk.bytes.view().substr(begin, end - begin));
    view.keep_.push_back(*it);
    view.last_ = chunk.first + taken - 1;
    if (taken < chunk.offsets.size()) break;
    bytes_max -= std::min(bytes_max, end - begin);
  }
  return view;
}

[[gnu::noinline]] std::vector<LogRing::Keep> LogRing::Trim(uint64_t upto, size_t bytes_max,
                                                           size_t coming) {
  std::vector<Keep> dropped;
  const size_t counted_max = bytes_max / 2 + 1;
  const auto uncounted = [&](const Chunk& chunk) {
    return chunk.large() ? chunk.held() - std::min(chunk.held(), counted_max) : 0;
  };
  const auto may_drop = [&] {
    return !chunks_.empty() && chunks_.front()->last() <= upto &&
           (chunks_.size() > 1 || (coming > 0 && chunks_.front()->large()));
  };
  size_t counted = bytes_ + std::min(coming, counted_max);
  if (counted <= bytes_max || !may_drop()) return dropped;
  if (largest_ > counted_max) {
    for (const auto& chunk : chunks_) counted -= uncounted(*chunk);
  }
  while (counted > bytes_max && may_drop()) {
    const Chunk& oldest = *chunks_.front();
    if (!CatchBadAlloc([&] { dropped.push_back(chunks_.front()); })) break;
    counted -= oldest.held() - uncounted(oldest);
    assert(oldest.held() <= bytes_);
    bytes_ -= oldest.held();
    if (trimmed_ != nullptr) trimmed_->push_back(Read(oldest.first, oldest.record_bytes()).Slice());
    chunks_.pop_front();
  }
  return dropped;
}

}  // namespace vigil::engine
