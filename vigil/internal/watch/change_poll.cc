#include "vigil/internal/watch/change_poll.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

// The maximum size of a watch's initial keys. It keeps a client from making the node copy all its
// data at once.
constexpr size_t kPollInitialBytesMax = 16 << 20;
// Once a reply has reached this size, the remaining watches wait for the next poll.
constexpr size_t kPollReplyBytes = 1 << 20;
// The maximum size of one batch. It must fit into the 64 MiB message that a client accepts.
constexpr size_t kPollBatchBytesMax = 48 << 20;

// Returns the size of `batch`. If the batch is too large, replaces its changes with an error and
// returns 0.
size_t FitToNetwork(ChangeBatch& batch) {
  size_t bytes = 0;
  for (const Change& change : batch.changes) bytes += BytesOf(change);
  if (bytes <= kPollBatchBytesMax) return bytes;
  batch.changes.clear();
  batch.status = absl::ResourceExhaustedError(
      absl::StrCat("the changes of one record have ", bytes,
                   " bytes; allowed for a client: ", kPollBatchBytesMax));
  return 0;
}

}  // namespace

absl::Status ChangePoll::Check(const Request& request, int databases) {
  for (const WatchOptions& watch : request.watches) {
    if (absl::Status s = ChangeReader::Check(watch, databases); !s.ok()) return s;
    if (watch.initial && request.watches.size() > 1)
      return absl::InvalidArgumentError("initial keys need a poll of their own");
    if (request.watches.size() > kWatchesMax || watch.prefix.size() > kPrefixBytesMax) {
      return absl::ResourceExhaustedError(
          absl::StrCat("a client may have ", kWatchesMax, " watches and subscriptions, each ",
                       "with a prefix or channel of up to ", kPrefixBytesMax, " bytes"));
    }
  }
  return absl::OkStatus();
}

ChangePoll::ChangePoll(const ChangeReader::Source& source, Request request)
    : request_(std::move(request)) {
  for (const WatchOptions& watch : request_.watches)
    readers_.emplace_back(source, watch, nullptr, kPollInitialBytesMax);
}

ChangePoll::State ChangePoll::Step(MonoTime now) {
  const bool is_over = superseded_ || request_.deadline <= now;
  bool ends = is_over;
  bool moved = false;
  size_t bytes = 0;
  std::vector<ChangeBatch> batches(readers_.size());
  for (size_t i = 0; i < readers_.size(); ++i) {
    if (!is_over && bytes < kPollReplyBytes) {
      ChangeReader::Progress progress = readers_[i].Step();
      moved |= progress.moved;
      ends |= progress.batch.has_value();
      if (progress.batch) batches[i] = *std::move(progress.batch);
      bytes += FitToNetwork(batches[i]);
    }
    batches[i].position = readers_[i].position();
  }
  if (!ends) return moved ? State::kMoved : State::kWaits;
  request_.done(std::move(batches));
  return State::kEnded;
}

}  // namespace vigil
