#include "replication/net/grpc_unary.h"

#include <grpcpp/generic/generic_stub.h>

#include "absl/strings/cord.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"

namespace vigil::replication {
namespace {

// A shorter call soon ends by itself, so the beginning of its reply is not worth an event.
constexpr absl::Duration kParkedTimeMin = absl::Seconds(6);
constexpr size_t kParkedRequestBytesMax = 64 << 10;

}  // namespace

grpc::ByteBuffer ToBuffer(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

std::string FromBuffer(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.DumpToSingleSlice(&slice).ok()) return {};
  return {reinterpret_cast<const char*>(slice.begin()), slice.size()};
}

void AttachSessionToken(const std::string& session_token, grpc::ClientContext& context) {
  if (!session_token.empty()) context.AddMetadata(kSessionTokenHeader, session_token);
}

void UnaryCaller::Call(const std::string& path, const std::string& request,
                       const std::string& session_token, std::function<void(UnaryResult)> done) {
  grpc::ClientContext* context = nullptr;
  {
    MutexLock lock(mu_);
    context = &context_.emplace();
    if (cancelled_) context->TryCancel();
  }
  const absl::Duration left = deadline_ - SystemClock().Mono();
  context->set_deadline(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                   gpr_time_from_nanos(absl::ToInt64Nanoseconds(left), GPR_TIMESPAN)));
  AttachSessionToken(session_token, *context);
  done_ = std::move(done);
  rpc_ = grpc::GenericStub(connection_.channel())
             .PrepareUnaryCall(context, path, ToBuffer(request), loop_.queue());
  const bool parks = left > kParkedTimeMin && request.size() <= kParkedRequestBytesMax;
  is_parked_ = parks;
  events_left_ = parks ? 2 : 1;
  rpc_->StartCall();
  if (parks) rpc_->ReadInitialMetadata(&reply_begun_);
  rpc_->Finish(&reply_, &status_, &finished_);
}

void UnaryCaller::Cancel() {
  MutexLock lock(mu_);
  cancelled_ = true;
  if (context_) context_->TryCancel();
}

bool UnaryCaller::cancelled() const {
  MutexLock lock(mu_);
  return cancelled_;
}

// Calls done_ at the last event, even if memory has run out, because the owner may wait for it.
void UnaryCaller::OnEvent() {
  if (--events_left_ > 0) return;
  UnaryResult result{.reply = OutOfMemoryError(), .sent = true};
  CatchBadAlloc([&] { result = TakeResult(); });
  std::exchange(done_, nullptr)(std::move(result));
}

UnaryResult UnaryCaller::TakeResult() {
  rpc_ = nullptr;  // Must be destroyed before the context, which owns its memory.
  switched_kind_ = connection_.SwitchKindAfter(status_);
  if (status_.ok()) return {.reply = FromBuffer(reply_), .sent = true};
  absl::Status error(static_cast<absl::StatusCode>(status_.error_code()), status_.error_message());
  MutexLock lock(mu_);
  const auto& trailers = context_->GetServerTrailingMetadata();
  if (const auto why = trailers.find(kReasonTrailer); why != trailers.end()) {
    error.SetPayload(engine::kReasonPayload,
                     absl::Cord(std::string(why->second.begin(), why->second.end())));
  }
  const bool refused = trailers.contains(kAnsweredTrailer) || absl::IsPermissionDenied(error) ||
                       absl::IsResourceExhausted(error);
  return {
      .reply = engine::WithReason(engine::ReasonIn(error), connection_.DescribeFailure(status_)),
      .refusal = refused ? error : absl::OkStatus(),
      .sent = !absl::IsUnauthenticated(error) && !absl::IsUnimplemented(error),
      .cancelled = cancelled_};
}

}  // namespace vigil::replication
