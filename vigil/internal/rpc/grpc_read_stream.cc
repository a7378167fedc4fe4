#include "vigil/internal/rpc/grpc_read_stream.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/reason.h"
#include "engine/base/tuple.h"
#include "replication/net/grpc_server_stream.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/rpc/removed_commands.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

constexpr char kReadsPath[] = "/vigil.v1.Reads/Read";

// A larger request is a unary call. A larger reply is announced, and shares no message.
constexpr size_t kSharedBytesMax = 128 << 10;
// A client makes further reads as unary calls. The node allows more, because it may still be working
// on reads that the client has given up.
constexpr size_t kReadsInFlightMax = 128, kReadsServedMax = 4 * kReadsInFlightMax;
// How often a client checks the deadlines of its reads.
constexpr int kAlarmPeriodMs = 20;

enum class AnswerKind { kReply = 0, kError = 1, kLargeReplyFollows = 2 };

// Returns a buffer that takes over `bytes`, and keeps `held` until gRPC has sent them.
grpc::ByteBuffer OwningBuffer(std::string bytes, std::shared_ptr<const void> held = nullptr) {
  using Owner = std::pair<std::string, std::shared_ptr<const void>>;
  auto* const owner = new Owner(std::move(bytes), std::move(held));
  const grpc::Slice slice(
      owner->first.data(), owner->first.size(), [](void* it) { delete static_cast<Owner*>(it); },
      owner);
  return {&slice, 1};
}

bool Concatenate(grpc::ByteBuffer& first, const grpc::ByteBuffer& second) {
  if (first.Length() + second.Length() > kSharedBytesMax) return false;
  std::vector<grpc::Slice> slices, more;
  if (!first.Dump(&slices).ok() || !second.Dump(&more).ok()) return false;
  slices.insert(slices.end(), more.begin(), more.end());
  first = grpc::ByteBuffer(slices.data(), slices.size());
  return true;
}

template <typename... Values>
std::string TupleOf(const Values&... values) {
  std::string bytes;
  internal::TupleWriter writer(bytes);
  (writer.Add(values), ...);
  return bytes;
}

// Returns an empty request of the method `name`, or null if the method has no short reads.
const Request* ShortReadNamed(std::string_view name) {
  static const auto* const kAll = new std::vector<Request>(AllRequests());
  const auto found = std::ranges::find_if(
      *kAll, [&](const Request& like) { return MethodOf(like).name == name && IsShortRead(like); });
  return found == kAll->end() ? nullptr : &*found;
}

class ServedReads final : public replication::GrpcServerStream<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  ServedReads(const replication::GrpcService::Method& method, AdminServer& server,
              replication::Authenticator& authenticator, const RemovedCommands* removed)
      : GrpcServerStream(method, /*unsent_max=*/16),
        server_(server),
        authenticator_(authenticator),
        removed_(removed) {}

 private:
  absl::Status OnCall(grpc::ServerContext& context) override {
    if (absl::Status s = Authorize(authenticator_, context, Access::kRead); !s.ok()) return s;
    may_write_ = authenticator_.Authenticate(context, Access::kWrite);
    writer().Put(replication::ToBuffer({}));
    return absl::OkStatus();
  }

  absl::Status OnMessage(grpc::ByteBuffer message) override {
    if (message.Length() > 2 * kSharedBytesMax)
      return absl::ResourceExhaustedError("the request is too large");
    const std::string bytes = replication::FromBuffer(message);
    const auto self = std::static_pointer_cast<ServedReads>(shared_from_this());
    std::vector<AdminServer::Read> reads;
    size_t count = 0;
    for (internal::TupleReader in(bytes); !in.done();) {
      const uint64_t number = in.Unsigned();
      const Request* const like = ShortReadNamed(in.String());
      const auto timeout = in.Read<absl::Duration>();
      if (++served_ > kReadsServedMax || ++count > kReadsServedMax)
        return absl::ResourceExhaustedError("too many reads at once");
      absl::StatusOr<Request> request = Admit(like, in.String());
      if (!request.ok()) {
        PutError(number, request.status());
        continue;
      }
      const AdminServer::SharedReservation reservation = server_.NewReservation();
      const auto answer = [=](const absl::StatusOr<Reply>& reply) {
        if (!reply.ok()) return self->PutError(number, reply.status());
        self->PutReply(number, EncodeReply(*like, *reply), reservation);
      };
      reads.push_back({*std::move(request), TimeoutOfNode(timeout), answer, reservation});
    }
    if (!reads.empty()) server_.ServeReads(std::move(reads));
    return absl::OkStatus();
  }

  absl::StatusOr<Request> Admit(const Request* like, std::string_view bytes) const {
    if (like == nullptr) return absl::UnimplementedError("the stream of reads has no such method");
    if (MethodOf(*like).access == Access::kWrite && !may_write_.ok()) return may_write_;
    absl::StatusOr<Request> request = DecodeRequest(*like, bytes);
    if (!request.ok()) return request;
    if (!IsShortRead(*request)) return absl::InvalidArgumentError("this read must be a unary call");
    if (removed_ != nullptr) {
      if (absl::Status s = removed_->Check(*request); !s.ok()) return s;
    }
    return request;
  }

  void PutReply(uint64_t number, const std::string& reply,
                const AdminServer::SharedReservation& reservation) {
    if (absl::Status s = reservation->Acquire(reply.size()); !s.ok()) return PutError(number, s);
    if (reply.size() > kSharedBytesMax)
      writer().PutMerged(OwningBuffer(TupleOf(number, AnswerKind::kLargeReplyFollows)),
                         Concatenate);
    PutAnswer(OwningBuffer(TupleOf(number, AnswerKind::kReply, reply), reservation));
  }

  void PutError(uint64_t number, const absl::Status& error) {
    PutAnswer(OwningBuffer(TupleOf(number, AnswerKind::kError, error.code(),
                                   engine::ReasonIn(error), std::string(error.message()))));
  }

  void PutAnswer(grpc::ByteBuffer answer) {
    --served_;
    writer().PutMerged(std::move(answer), Concatenate);
  }

  AdminServer& server_;
  replication::Authenticator& authenticator_;
  const RemovedCommands* const removed_;
  absl::Status may_write_;         // Set by OnCall().
  std::atomic<size_t> served_{0};  // The number of reads that have no answer yet.
};

absl::Status ReadError(internal::TupleReader& in) {
  const int64_t code = in.Integer(), reason = in.Integer();
  const absl::Status error(code == 0 ? absl::StatusCode::kUnknown : absl::StatusCode(code),
                           std::string(in.String()));
  const bool is_known = reason > 0 && reason <= static_cast<int>(engine::kLastReason);
  return is_known ? engine::WithReason(static_cast<Reason>(reason), error) : error;
}

}  // namespace

bool IsShortRead(const Request& request) {
  if (const auto* const get = std::get_if<GetRequest>(&request))
    return !get->freshness || get->freshness->level == Freshness::Level::kLocal;
  return std::holds_alternative<GetManyRequest>(request) ||
         std::holds_alternative<InspectRequest>(request) ||
         std::holds_alternative<QueryRequest>(request) ||
         std::holds_alternative<DryRunRequest>(request);
}

void AddReadStream(replication::GrpcService& service, AdminServer& server,
                   replication::Authenticator& authenticator, const RemovedCommands* removed) {
  service.AddStream(kReadsPath, [&, removed](const replication::GrpcService::Method& method) {
    std::make_shared<ServedReads>(method, server, authenticator, removed)->Await();
  });
}

ReadStream::ReadStream(replication::GrpcLoop& loop, const replication::GrpcConnection& connection)
    : loop_(loop), stream_(loop, connection, kReadsPath, *this) {}

bool ReadStream::TrySend(uint64_t number, Request& request, absl::Duration timeout, Done& done) {
  std::string bytes =
      TupleOf(number, std::string_view(MethodOf(request).name), timeout, EncodeRequest(request));
  if (bytes.size() > kSharedBytesMax) return false;
  grpc::ByteBuffer message = OwningBuffer(std::move(bytes));
  {
    MutexLock lock(mu_);
    if (!is_open_ || is_retired_ || awaits_large_reply_ || pending_.size() >= kReadsInFlightMax)
      return false;
    pending_[number] = {std::move(request), SystemClock().Mono() + timeout, std::move(done)};
    if (!alarm_) SetAlarm();
  }
  // If memory runs out, the read counts as lost at its deadline.
  CatchBadAlloc([&] { stream_.writer().PutMerged(std::move(message), Concatenate); });
  return true;
}

void ReadStream::Cancel(uint64_t number) {
  MutexLock lock(mu_);
  if (const auto it = pending_.find(number); it != pending_.end()) it->second.deadline = {};
}

absl::Status ReadStream::OnMessage(grpc::ByteBuffer message) {
  const std::string bytes = replication::FromBuffer(message);
  {
    MutexLock lock(mu_);
    is_open_ = true;
    awaits_large_reply_ &= bytes.size() <= kSharedBytesMax;
  }
  for (internal::TupleReader in(bytes); !in.done();) {
    const uint64_t number = in.Unsigned();
    const auto kind = in.Read<AnswerKind>();
    decltype(pending_)::node_type read;
    {
      MutexLock lock(mu_);
      awaits_large_reply_ |= kind == AnswerKind::kLargeReplyFollows;
      if (kind == AnswerKind::kLargeReplyFollows) continue;
      read = pending_.extract(number);
    }
    absl::StatusOr<Reply> reply = OutOfMemoryError();
    CatchBadAlloc([&] {
      if (kind != AnswerKind::kReply) {
        reply = ReadError(in);
      } else if (const std::string_view encoded = in.String(); read) {
        reply = DecodeReply(read.mapped().request, encoded);
      }
    });
    if (read) read.mapped().done({RpcResult::Fate::kAnswered, std::move(reply)});
  }
  return absl::OkStatus();
}

void ReadStream::OnEnd(const absl::Status& why) {
  {
    MutexLock lock(mu_);
    is_open_ = false;
  }
  // The unary call that repeats a read will tell what is wrong, if anything is.
  Fail(MonoTime::InfiniteFuture(), absl::UnavailableError("the stream of reads has ended"));
  MutexLock lock(mu_);
  end_ = why;
}

void ReadStream::SetAlarm() {
  const gpr_timespec period = gpr_time_from_millis(kAlarmPeriodMs, GPR_TIMESPAN);
  alarm_.emplace().Set(loop_.queue(), gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), period),
                       &alarm_event_);
}

void ReadStream::OnAlarm() {
  CatchBadAlloc([this] {
    Fail(SystemClock().Mono(), absl::DeadlineExceededError("no answer came in time"));
  });
  MutexLock lock(mu_);
  if (!pending_.empty()) return SetAlarm();
  // Closing the stream is the only way to stop a large reply that nobody waits for any more.
  if (is_retired_ || awaits_large_reply_) Close();
  alarm_.reset();
  alarm_ended_.NotifyAll();
}

void ReadStream::Fail(MonoTime due, const absl::Status& why) {
  decltype(pending_) failed;
  {
    MutexLock lock(mu_);
    for (auto it = pending_.begin(); it != pending_.end();) {
      const auto read = it++;
      if (read->second.deadline <= due) failed.insert(pending_.extract(read));
    }
  }
  for (const auto& [number, read] : failed) read.done({RpcResult::Fate::kLost, why});
}

void ReadStream::Retire() {
  MutexLock lock(mu_);
  is_retired_ = true;
  if (pending_.empty()) Close();
}

void ReadStream::AwaitEnd() {
  stream_.AwaitEnd();
  MutexLock lock(mu_);
  while (alarm_) alarm_ended_.Wait(mu_);
}

bool ReadStream::has_ended() const {
  MutexLock lock(mu_);
  return end_ && !alarm_;
}

bool ReadStream::is_unimplemented() const {
  MutexLock lock(mu_);
  return end_ && absl::IsUnimplemented(*end_);
}

}  // namespace vigil::admin
