#include "replication/rpc/grpc_parts.h"

#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "replication/rpc/wire.h"

namespace vigil::replication {
namespace {

constexpr size_t kBytesMax = 8 << 20;

v1::FromMaster EntriesOf(size_t bytes) {
  v1::FromMaster message;
  ToProto(Entries{std::string(bytes, 'e')}, &message);
  return message;
}

std::vector<v1::FromMaster> Written(Message message) {
  std::vector<v1::FromMaster> parts;
  SendInParts(std::move(message), [&](const v1::FromMaster& part) {
    parts.push_back(part);
    return true;
  });
  return parts;
}

std::vector<v1::FromMaster> Written(const v1::FromMaster& message) {
  return Written(*FromProto(v1::FromMaster(message)));
}

Records RecordsOf(SharedBytes bytes) {
  return {.first = 7, .last = 8, .records = std::move(bytes), .commit = 6, .attachment = "answer"};
}

v1::FromMaster ProtoOf(Message message) {
  v1::FromMaster proto;
  ToProto(std::move(message), &proto);
  return proto;
}

v1::FromMaster PartOf(std::string bytes, bool more) {
  v1::FromMaster part;
  part.mutable_part()->set_bytes(std::move(bytes));
  part.mutable_part()->set_more(more);
  return part;
}

TEST(GrpcParts, AUsualMessageGoesWhole) {
  EXPECT_EQ(Written(EntriesOf(kPartBytes)).size(), 1u);
  EXPECT_FALSE(Written(EntriesOf(kPartBytes))[0].has_part());
}

TEST(GrpcParts, ALargeMessageArrivesAsItWas) {
  for (const v1::FromMaster& message :
       {EntriesOf(kWholeBytesMax), EntriesOf(5 * kPartBytes),
        ProtoOf(RecordsOf(std::string(kWholeBytesMax, 'r'))),
        ProtoOf(RecordsOf(std::string(5'000'000, 'r'))),
        ProtoOf(Refused{.why = std::string(kWholeBytesMax, 'w')})}) {
    std::vector<v1::FromMaster> parts = Written(message);
    ASSERT_GE(parts.size(), 4u);
    PartCollector collector(kBytesMax);
    for (int twice = 0; twice < 2; ++twice) {
      for (size_t i = 0; i < parts.size(); ++i) {
        EXPECT_LE(parts[i].ByteSizeLong(), kPartBytes + 64);
        const auto whole = collector.Add(v1::FromMaster(parts[i]));
        ASSERT_TRUE(whole.ok()) << whole.status();
        ASSERT_EQ(whole->has_value(), i + 1 == parts.size());
        if (whole->has_value()) {
          EXPECT_TRUE((*whole)->SerializeAsString() == message.SerializeAsString());
        }
      }
    }
  }
}

TEST(GrpcParts, JoinedPartsFormAPlainMessageWithFieldsInAnyOrder) {
  const Records records = RecordsOf(std::string(2'000'000, 'r'));
  const std::string encoded = ProtoOf(records).SerializeAsString();
  std::string joined;
  for (const v1::FromMaster& part : Written(records)) joined += part.part().bytes();
  v1::FromMaster parsed;
  ASSERT_TRUE(parsed.ParseFromString(joined));
  EXPECT_TRUE(parsed.SerializeAsString() == encoded);

  PartCollector collector(kBytesMax);
  ASSERT_TRUE(collector.Add(PartOf(encoded.substr(0, kPartBytes), true)).ok());
  const auto whole = collector.Add(PartOf(encoded.substr(kPartBytes), false));
  ASSERT_TRUE(whole.ok() && whole->has_value());
  EXPECT_TRUE((*whole)->SerializeAsString() == encoded);
}

// Regression test: the master was silent while it made two copies of a large record.
TEST(GrpcParts, EachPartIsReadFromTheLogWhenItIsSent) {
  const auto log = std::make_shared<std::string>(2'000'000, 'r');
  std::string joined;
  SendInParts(RecordsOf({*log, log}), [&](const v1::FromMaster& part) {
    log->back() = '!';
    joined += part.part().bytes();
    return true;
  });
  EXPECT_NE(joined.find("rrr!"), std::string::npos);
}

TEST(GrpcParts, TheWriterStopsWhenTheStreamIsDead) {
  int written = 0;
  EXPECT_FALSE(SendInParts(Entries{std::string(5'000'000, 'e')},
                           [&](const v1::FromMaster&) { return ++written < 3; }));
  EXPECT_EQ(written, 3);
}

TEST(GrpcParts, PartsThatFormNoValidMessageAreRefused) {
  const std::vector<v1::FromMaster> parts = Written(EntriesOf(5'000'000));
  {
    PartCollector collector(kBytesMax);
    ASSERT_TRUE(collector.Add(v1::FromMaster(parts[0])).ok());
    EXPECT_FALSE(collector.Add(EntriesOf(10)).ok()) << "in between";
  }
  {
    PartCollector collector(kBytesMax);
    EXPECT_FALSE(collector.Add(PartOf(parts[1].part().bytes(), false)).ok()) << "the middle alone";
  }
  {
    PartCollector collector(kBytesMax);
    ASSERT_TRUE(collector.Add(v1::FromMaster(parts[0])).ok());
    EXPECT_FALSE(collector.Add(v1::FromMaster(parts.back())).ok()) << "without the middle";
  }
  {
    PartCollector collector(2 * kPartBytes);
    ASSERT_TRUE(collector.Add(v1::FromMaster(parts[0])).ok());
    ASSERT_TRUE(collector.Add(v1::FromMaster(parts[1])).ok());
    EXPECT_FALSE(collector.Add(v1::FromMaster(parts[2])).ok()) << "too large";
  }
  v1::FromMaster nested;
  nested.mutable_part()->set_bytes(parts[0].SerializeAsString());
  PartCollector collector(kBytesMax);
  EXPECT_FALSE(collector.Add(std::move(nested)).ok()) << "a part of parts";
}

TEST(Wire, EntriesThatWereDamagedOnTheirWayAreNoticed) {
  v1::FromMaster message = EntriesOf(100);
  EXPECT_TRUE(FromProto(v1::FromMaster(message)).ok());
  // In a record's checksum. Its body is compared with that when it is decoded.
  message.mutable_entries()->mutable_records()->at(5) ^= 1;
  EXPECT_EQ(FromProto(v1::FromMaster(message)).status().code(), absl::StatusCode::kDataLoss);
  // The last record is missing completely.
  message = EntriesOf(100);
  message.mutable_entries()->mutable_records()->resize(90);
  EXPECT_FALSE(FromProto(std::move(message)).ok());
}

}  // namespace
}  // namespace vigil::replication
