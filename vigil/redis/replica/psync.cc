#include "vigil/redis/replica/psync.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "vigil/redis/resp/response_parser.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The length of a replication ID, and also of the marker that ends a snapshot.
constexpr size_t kPsyncIdBytes = 40;
constexpr size_t kPsyncLineBytesMax = 4096;

}  // namespace

Psync::Psync(ReplicationPoint from, const std::string& own_host, int own_port)
    : start_(std::move(from)) {
  const auto ask = [this](const CommandWords& words) { requests_.push_back(EncodeRequest(words)); };
  ask({"REPLCONF", "listening-port", std::to_string(own_port)});
  if (!own_host.empty()) ask({"REPLCONF", "ip-address", own_host});
  ask({"REPLCONF", "capa", "eof", "capa", "psync2"});
  // Announce version 9.0.0, or Valkey would choose an RDB format without the expiry of hash fields.
  ask({"REPLCONF", "version", "9.0.0"});
  if (start_.id.empty()) {
    ask({"PSYNC", "?", "-1"});
  } else {
    ask({"PSYNC", start_.id, std::to_string(start_.offset + 1)});
  }
}

std::string Psync::Acknowledgement(uint64_t offset) {
  return EncodeRequest({"REPLCONF", "ACK", std::to_string(offset)});
}

Psync::Step Psync::Receive(std::string_view bytes) {
  input_.append(bytes);
  Step step;
  for (bool more = true; more && step.status.ok();) {
    more = state_ == State::kStreaming    ? ReadUnit(step)
           : state_ == State::kInSnapshot ? ReadSnapshot(step)
                                          : ReadLine(step);
  }
  return step;
}

bool Psync::ReadLine(Step& step) {
  // Skip the empty lines that the master sends as keep-alives while it prepares a snapshot.
  input_.erase(0, input_.find_first_not_of('\n'));
  const size_t end = std::string_view(input_).substr(0, kPsyncLineBytesMax).find("\r\n");
  if (end == std::string::npos) {
    if (input_.size() >= kPsyncLineBytesMax)
      step.status = absl::DataLossError("the answer is not in Redis' protocol");
    return false;
  }
  const std::string line = input_.substr(0, end);
  input_.erase(0, end + 2);
  if (state_ == State::kGreeting) {
    // Send the next handshake request, even after an error reply. Not every server supports every
    // REPLCONF option.
    step.request += requests_[++answered_];
    if (answered_ + 1 == requests_.size()) state_ = State::kAsking;
  } else if (line.starts_with('-')) {
    step.status = absl::UnavailableError("PSYNC was refused: " + Quoted(line.substr(1)));
  } else if (!(state_ == State::kAsking ? OnAnswer(line, step) : OnSnapshotHeader(line))) {
    step.status = absl::DataLossError("unexpected answer to PSYNC: " + Quoted(line));
  }
  return true;
}

bool Psync::OnAnswer(std::string_view line, Step& step) {
  const std::vector<std::string_view> words = SplitAtSpaces(line);
  if (words.size() < 2 || words[1].size() != kPsyncIdBytes) return false;
  if (words[0] == "+CONTINUE" && !start_.id.empty()) {
    // Keep the offset, but adopt the replication ID in the reply, which changes in a Redis
    // failover.
    step.start = {std::string(words[1]), start_.offset};
    state_ = State::kStreaming;
    return true;
  }
  const int64_t offset = ParseInteger(words.back()).value_or(-1);
  if (words[0] != "+FULLRESYNC" || offset < 0) return false;
  start_ = {std::string(words[1]), static_cast<uint64_t>(offset)};
  state_ = State::kAwaitingSnapshot;
  return true;
}

bool Psync::OnSnapshotHeader(std::string_view line) {
  state_ = State::kInSnapshot;
  if (constexpr std::string_view kMarked = "$EOF:"; line.starts_with(kMarked)) {
    end_mark_ = line.substr(kMarked.size());
    return end_mark_.size() == kPsyncIdBytes;
  }
  if (!line.starts_with('$')) return false;
  const int64_t size = ParseInteger(line.substr(1)).value_or(0);
  snapshot_bytes_left_ = static_cast<uint64_t>(size);
  return size > 0;
}

bool Psync::ReadSnapshot(Step& step) {
  const uint64_t end = end_mark_.empty() ? snapshot_bytes_left_ : input_.find(end_mark_);
  const bool is_last = end <= input_.size();
  // Hold back the last bytes, because they may be the beginning of the end marker.
  const size_t size = is_last ? end : input_.size() - std::min(input_.size(), end_mark_.size());
  step.snapshot.append(input_, 0, size);
  input_.erase(0, is_last ? size + end_mark_.size() : size);
  if (end_mark_.empty()) snapshot_bytes_left_ -= size;
  if (!is_last) return false;
  step.start = start_;
  step.is_full = true;
  state_ = State::kStreaming;
  return true;
}

bool Psync::ReadUnit(Step& step) {
  if (!input_.empty()) stream_.Append(std::exchange(input_, {}));
  absl::StatusOr<std::optional<Unit>> unit = stream_.Next();
  step.status = unit.status();
  if (!unit.ok() || !*unit) return false;
  step.units.push_back(std::move(**unit));
  return true;
}

}  // namespace vigil::redis
