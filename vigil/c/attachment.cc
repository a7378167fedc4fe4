#include "vigil/c/attachment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/concurrency/fork.h"
#include "vigil/c/shared_directory.h"
#include "vigil/internal/option_text.h"

namespace vigil::c {
namespace {

// How long to keep waiting for an answer after a request's deadline. The owner (the process that
// runs the node) then has time to send its own time-out error, which says more than a local one.
constexpr absl::Duration kAnswerGrace = absl::Seconds(1);

std::vector<std::string> WordsOf(const ApiRequest& request, MonoTime deadline) {
  std::vector<std::string> words = {kCallCommand, option_text::Format(request.verb)};
  words.emplace_back(request.key);
  words.emplace_back(request.value);
  for (const auto& [name, text] : request.options.texts) words.insert(words.end(), {name, text});
  const absl::Duration left = std::max(deadline - SystemClock().Mono(), absl::ZeroDuration());
  words.insert(words.end(), {"timeout", absl::FormatDuration(left)});
  return words;
}

}  // namespace

Attempt Attachment::Connect(MonoTime deadline, std::optional<OwnerConnection>& connection) {
  // Check the directory each time, because it may have been removed, and made again by another user.
  absl::StatusOr<uid_t> user = CheckSharedDirectory(config_.dir);
  // Do not make a missing data_dir again, because that would hide the loss of its data.
  if (absl::IsUnavailable(user.status()) && config_.options.data_dir.empty() &&
      MakeSharedDirectory(config_.dir).ok())
    user = CheckSharedDirectory(config_.dir);
  if (!user.ok()) return {user.status()};
  absl::StatusOr<OwnerConnection> opened = OwnerConnection::Open(config_.dir);
  const bool is_absent = absl::IsUnavailable(opened.status());
  if (!opened.ok()) return {opened.status(), is_absent, is_absent};
  if (absl::Status s = opened->CheckListener(*user); !s.ok()) return {s};
  const auto answer = opened->Ask({kAttachCommand, config_.lines}, {deadline, closed_});
  if (!answer.ok()) return {answer.status(), /*repeat=*/true};
  if (!answer->status.ok()) return {answer->status};
  connection = *std::move(opened);
  return {.status = absl::OkStatus(), .warning = answer->result.value_or("")};
}

Attempt Attachment::Run(const ApiRequest& request, MonoTime deadline, TakeResult take) {
  std::optional<OwnerConnection> connection = TakeIdle();
  if (!connection) {
    if (Attempt made = Connect(deadline + kAnswerGrace, connection); !connection) return made;
    CloseOnFork(connection->descriptor());
  }
  const auto answer =
      connection->Ask(WordsOf(request, deadline), WaitFor(deadline + request.extra_time()));
  if (answer.ok() && !absl::IsCancelled(answer->status)) {
    if (answer->result) take(*answer->result);
    const MutexLock lock(mutex_);
    idle_.push_back(*std::move(connection));
    // Report a write that met a disk failure as having an unknown outcome. The answer does not say
    // whether the disk failed before or after the write was applied.
    if (request.writes() && absl::IsInternal(answer->status))
      return {engine::WithUnknownOutcome(answer->status)};
    return {answer->status};
  }
  // The owner has failed or is closing. Discard the pooled connections, which all lead to it.
  CloseIdle();
  const absl::Status& why = answer.ok() ? answer->status : answer.status();
  if (request.is_repeatable() || absl::IsUnavailable(why)) return {why, /*repeat=*/true};
  return {absl::DeadlineExceededError(absl::StrCat(why.message(), "; the outcome of the ",
                                                   request.writes() ? "write" : "backup",
                                                   " is unknown"))};
}

void Attachment::CloseIdle() {
  const MutexLock lock(mutex_);
  idle_.clear();
}

std::optional<OwnerConnection> Attachment::TakeIdle() {
  const MutexLock lock(mutex_);
  if (idle_.empty()) return std::nullopt;
  OwnerConnection last = std::move(idle_.back());
  idle_.pop_back();
  return last;
}

OwnerConnection::Wait Attachment::WaitFor(MonoTime deadline) const {
  return {deadline + kAnswerGrace, closed_};
}

}  // namespace vigil::c
