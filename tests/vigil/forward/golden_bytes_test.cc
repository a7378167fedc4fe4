// What is stored and sent of forwarded writes, in the bytes of version 0.6.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/escaping.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "vigil/internal/forward/answer_coding.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/procedures.h"

namespace vigil::golden_bytes_test {
namespace {

absl::Status Refusal() {
  return engine::WithReason(Reason::kWrongType, absl::FailedPreconditionError("why"));
}

// Also expects that the decoder loses nothing.
std::string HexOf(const SessionEntry& entry) {
  const std::string bytes = EncodeSessionEntry(entry);
  EXPECT_EQ(EncodeSessionEntry(DecodeSessionEntry(bytes).value()), bytes);
  return absl::BytesToHexString(bytes);
}
std::string HexOf(const ProcedureAnswer& answer) {
  const std::string bytes = answer.Encode();
  EXPECT_EQ(ProcedureAnswer::Decode(bytes).Encode(), bytes);
  return absl::BytesToHexString(bytes);
}

TEST(GoldenBytes, OfASessionsKey) {
  EXPECT_EQ(absl::BytesToHexString(SessionKey({1, 2}, 3)),
            "6f6e63652f010000000000000002000000000000000300");
}

// No two flags are set in the same entries, so a swap of two would show.
TEST(GoldenBytes, OfASessionsEntry) {
  EXPECT_EQ(HexOf(SessionEntry{.sequence = 300, .outcome = "out", .done_again = {5, 6}}),
            "0105ac02020506006f7574");
  EXPECT_EQ(HexOf(SessionEntry{.sequence = 7, .outcome = "out", .popped = true}), "010907006f7574");
  EXPECT_EQ(HexOf(SessionEntry{
                .sequence = 8, .result_status = Refusal(), .changed = false, .kept = false}),
            "010208e902776879");
}

TEST(GoldenBytes, OfACallOfAProcedure) {
  const KeyName keys[] = {{"a", {2}}, {"b", {3}}};
  const CallOptions options{
      .all_keys = true, .ack = Ack::Replicas(4), .busy_after = absl::Seconds(5)};
  const std::string bytes =
      EncodeCommand(internal::CallRequest("name", keys, "argument", options, {6, 7, 8}).command());
  EXPECT_EQ(absl::BytesToHexString(bytes),
            "040000000601610401620608046e616d6502904e08617267756d656e74000408"
            "0c10");
  EXPECT_EQ(EncodeCommand(*DecodeCommand(bytes, 7).value()), bytes);
}

TEST(GoldenBytes, OfAProceduresAnswer) {
  EXPECT_EQ(HexOf(ProcedureAnswer{Ack::Replicas(5), "result", true}), "040a020000726573756c74");
  EXPECT_EQ(HexOf(ProcedureAnswer{Ack::kQuorumDurable, Refusal()}), "0800001216776879");
  EXPECT_EQ(HexOf(ProcedureAnswer{internal::WithInSync(Ack::kQuorum), "", true}),
            "0600ffffffffffffffffffff060102020000");
}

TEST(GoldenBytes, OfAnAnswerAndItsAttachment) {
  const ForwardAnswer answer{
      .batch = 20,
      .replies = {{.call = 21,
                   .kind = ForwardReply::Kind::kUncommitted,
                   .duplicate = true,
                   .status = Refusal(),
                   .receipt = {{22, 23, 24}, Ack::Replicas(5)},
                   .outcome = "out",
                   .record = 25},
                  {.call = 26, .kind = ForwardReply::Kind::kDone, .popped = true},
                  {.call = 27, .kind = ForwardReply::Kind::kDone, .changed = true}}};
  const std::string bytes = EncodeAnswer(answer);
  EXPECT_EQ(absl::BytesToHexString(bytes),
            "2802152a0c121603776879022c30040a036f75740032002e020f340200000000"
            "000000000002000000020f36020000000000000000000000020000");
  EXPECT_EQ(EncodeAnswer(DecodeAnswer(bytes).value()), bytes);

  const std::string attachment = EncodeAttachment({1, 2}, answer);
  EXPECT_EQ(attachment, "\2\4" + bytes);
  EXPECT_EQ(EncodeAnswer(DecodeAttachment({1, 2}, attachment).value()), bytes);
}

}  // namespace
}  // namespace vigil::golden_bytes_test
