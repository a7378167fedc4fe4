// Messages about forwarded writes: what is taken as one goes back on the wire, and comes back as
// the same.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/forward/answer_coding.h"
#include "vigil/internal/forward/wire.h"

namespace vigil::fuzz::forwarding_wire_fuzz {
namespace {

template <typename Proto>
void Try(std::string_view bytes) {
  Proto proto;
  if (!proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  const auto message = FromProto(std::move(proto));
  if (!message.ok()) return;
  Proto sent;
  ToProto(*message, &sent);
  const std::string wire = sent.SerializeAsString();
  const auto again = FromProto(std::move(sent));
  Require(again.ok(), "what we send is a message");
  Proto resent;
  ToProto(*again, &resent);
  Require(resent.SerializeAsString() == wire, "it comes back as it was");
}

void TryBatch(std::string_view bytes) {
  v1::ForwardRequest proto;
  if (!proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  const auto received = BatchFromProto(std::move(proto));
  if (!received.ok()) return;
  const ForwardBatch& batch = received->batch;
  v1::ForwardRequest sent;
  ToProto(batch, &sent);
  Require(BatchFromProto(std::move(sent)).value().batch.requests.size() == batch.requests.size(),
          "all writes of a batch come back");
}

void TryAnswer(std::string_view bytes) {
  const auto answer = DecodeAnswer(bytes);
  if (!answer) return;
  const auto again = DecodeAttachment({1, 2}, EncodeAttachment({1, 2}, *answer));
  Require(again && EncodeAnswer(*again) == EncodeAnswer(*answer), "it comes back as it was");
}

template <typename Proto, typename Message>
std::string Bytes(const Message& message) {
  Proto proto;
  ToProto(message, &proto);
  return proto.SerializeAsString();
}

}  // namespace

void TryOne(std::string_view bytes) {
  Try<v1::ForwardRequest>(bytes);
  TryBatch(bytes);
  TryAnswer(bytes);
}

std::vector<std::string> Seeds() {
  const WriteOptions quorum{.ack = Ack::kQuorum, .database = 3};
  const SetOptions set{.ttl = absl::Seconds(1), .if_version = 4, .return_previous = true};
  const std::string batch =
      EncodeCommand(internal::SetRequest("a", "1", {.ack = Ack::kMemory}).command()) +
      EncodeCommand(internal::CheckRequest("b", When::kIfAbsent, {}).command());
  internal::Request requests[] = {
      internal::SetRequest("k", "v", set),
      internal::IncrementRequest("n", -1, {.ttl = absl::Hours(1), .max = 7, .ack = Ack::kMemory}),
      internal::RenameRequest("k", "l", {.only_if_absent = true}),
      internal::DeleteManyRequest({"a", "b"}, {}),
      internal::Request(
          internal::CommandOf(internal::kBatchRule, quorum, internal::kFallbackTimeout, {}, batch)),
      internal::SwapRequest(1, 2, {.ack = Ack::Replicas(2)}),
      internal::WaitRequest({1, 9, 2}, Ack::kDisk, absl::Seconds(1))};
  std::vector<std::string> seeds;
  ForwardBatch all{.number = 8, .replica = 9, .completes_quorum = true};
  for (internal::Request& request : requests) {
    all.requests.push_back({.call = 7,
                            .session = {1, 2},
                            .slot = 3,
                            .sequence = 4,
                            .epoch = {5, {6}},
                            .in_doubt = true,
                            .command = CopyCommand(request.command()),
                            .time_left = absl::Seconds(1),
                            .predecessor = WriteId{2, 9}});
    seeds.push_back(Bytes<v1::ForwardRequest>(all.requests.back()));
  }
  seeds.push_back(Bytes<v1::ForwardRequest>(all));
  seeds.push_back(EncodeAnswer({8,
                                {{.call = 7,
                                  .kind = ForwardReply::Kind::kUncommitted,
                                  .receipt = {{1, 9, 2}, Ack::kQuorum},
                                  .outcome = "outcome",
                                  .record = 2,
                                  .changed = true},
                                 {.call = 8,
                                  .kind = ForwardReply::Kind::kRefused,
                                  .status = absl::UnavailableError("why")}}}));
  return seeds;
}

const bool kAdded = Add({"forwarding_wire", TryOne, Seeds});

}  // namespace vigil::fuzz::forwarding_wire_fuzz
