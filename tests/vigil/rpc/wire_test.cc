#include "vigil/internal/rpc/wire.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "google/protobuf/dynamic_message.h"
#include "vigil/internal/rpc/fields.h"
#include "vigil/metrics.h"

namespace vigil::admin {
namespace {

using testing::HasSubstr;

// Describes every field, a line each. With `fill` it first gives each a value that is not its
// default.
struct EveryField {
  void operator()(const char* name, auto& value, const auto& /*column*/, const auto&... /*more*/) {
    (*this)(name, value);
  }
  template <typename T>
  void operator()(const char* name, T& value) {
    if constexpr (requires { VisitFields(value, *this); }) {
      VisitFields(value, *this);
    } else {
      if (fill) value = Next<T>();
      text << name << " " << testing::PrintToString(value) << "\n";
    }
  }
  template <typename T>
  void operator()(const char* name, std::vector<T>& values) {
    if (fill) values.resize(2);
    for (T& each : values) (*this)(name, each);
  }
  template <typename T>
  void operator()(const char* name, std::optional<T>& value) {
    if (fill) value.emplace();
    if (value) (*this)(name, *value);
  }
  void operator()(const char* name, SharedCommand& value) {
    if (fill)
      value = std::make_shared<internal::Command>(internal::Command{.key = {"", {++number}}});
    if (value) text << name << " " << value->key.database << "\n";
  }

  template <typename T>
  T Next() {
    const std::string word = std::to_string(++number);
    if constexpr (std::is_same_v<T, Reason>) {
      return Reason::kWrongSecret;
    } else if constexpr (std::is_same_v<T, Ack>) {
      return Ack::kInSyncDurable;
    } else if constexpr (std::is_enum_v<T>) {
      return static_cast<T>(1);
    } else if constexpr (std::is_arithmetic_v<T>) {
      return static_cast<T>(number);
    } else if constexpr (std::is_base_of_v<absl::Duration, T>) {
      return absl::Milliseconds(1001) * number;
    } else if constexpr (std::is_same_v<T, absl::Time>) {
      return absl::FromUnixMillis(1001 * number);
    } else if constexpr (std::is_same_v<T, absl::Status>) {
      return absl::InternalError(word);
    } else if constexpr (std::is_same_v<T, std::string>) {
      return word;
    } else {
      return T{{word, word}};  // a map
    }
  }

  bool fill = false;
  int number = 0;
  std::ostringstream text = {};
};

template <typename Variant>
std::string Describe(Variant& message, bool fill) {
  EveryField fields{.fill = fill};
  std::visit([&](auto& each) { VisitFields(each, fields); }, message);
  return fields.text.str();
}

// It fails for a member that has no field of its name in proto/admin/.
TEST(AdminWire, EveryFieldOfEveryMessageArrives) {
  for (Request& request : AllRequests()) {
    SCOPED_TRACE(MethodOf(request).name);
    const std::string asked = Describe(request, /*fill=*/true);
    Request received = DecodeRequest(request, EncodeRequest(request)).value();
    EXPECT_EQ(Describe(received, false), asked);

    Reply reply = DecodeReply(request, "").value();
    const std::string answered = Describe(reply, /*fill=*/true);
    Reply returned = DecodeReply(request, EncodeReply(request, reply)).value();
    EXPECT_EQ(Describe(returned, false), answered);
  }
}

// Parses `bytes` as a `type` with Protobuf's own parser, and returns what Protobuf then serializes.
std::string ThroughProtobuf(const google::protobuf::Descriptor* type, const std::string& bytes) {
  google::protobuf::DynamicMessageFactory factory;
  const std::unique_ptr<google::protobuf::Message> message(factory.GetPrototype(type)->New());
  EXPECT_TRUE(message->ParseFromString(bytes)) << type->name();
  // A field with a wrong number or wire type is unknown to the parser, and is lost here.
  message->DiscardUnknownFields();
  return message->SerializeAsString();
}

TEST(AdminWire, ProtobufReadsAndWritesEveryFieldOfEveryMessageAlike) {
  static constexpr unsigned char kDescriptors[] = {
#include "proto/admin_descriptors.inc"
  };
  google::protobuf::FileDescriptorSet files;
  ASSERT_TRUE(files.ParseFromArray(kDescriptors, sizeof(kDescriptors)));
  google::protobuf::DescriptorPool pool;
  for (const auto& file : files.file()) pool.BuildFile(file);

  for (Request& request : AllRequests()) {
    const Method name = MethodOf(request);
    SCOPED_TRACE(name.name);
    const auto& method = *pool.FindMethodByName(std::string(name.service) + "." + name.name);
    const std::string asked = Describe(request, /*fill=*/true);
    const std::string question = ThroughProtobuf(method.input_type(), EncodeRequest(request));
    Request received = DecodeRequest(request, question).value();
    EXPECT_EQ(Describe(received, false), asked);

    Reply reply = DecodeReply(request, "").value();
    const std::string answered = Describe(reply, /*fill=*/true);
    const std::string answer = ThroughProtobuf(method.output_type(), EncodeReply(request, reply));
    Reply returned = DecodeReply(request, answer).value();
    EXPECT_EQ(Describe(returned, false), answered);
  }
}

// A base counts as one.
template <typename Struct, size_t kAtLeast = 0>
constexpr size_t CountMembers() {
  if constexpr (HasMembers<Struct>(std::make_index_sequence<kAtLeast + 1>()))
    return CountMembers<Struct, kAtLeast + 1>();
  else
    return kAtLeast;
}

template <typename Struct, typename... Bases>
void ExpectARowForEachMember() {
  const Struct status;
  size_t rows = 0;
  VisitFields(status, [&](const auto&...) { ++rows; });
  EXPECT_EQ(rows, (CountMembers<Struct>() + ... + (CountMembers<Bases>() - 1)));
}

TEST(StatusTable, HasARowForEachMember) {
  ExpectARowForEachMember<MemoryStatus>();
  ExpectARowForEachMember<RefusedWrites>();
  ExpectARowForEachMember<BackPressureStatus>();
  ExpectARowForEachMember<UnreplicatedStatus>();
  ExpectARowForEachMember<ForwardingStatus>();
  ExpectARowForEachMember<CacheStatus, CacheDiagnostics>();
  ExpectARowForEachMember<NodeStatus, NodeDiagnostics, StoreStatus, ReplicaCounters,
                          DroppedCounters, FormationCounters>();
}

TEST(AdminWire, KeysAreBytesTextsAreEscapedAndNeverStaysNever) {
  NodeStatus sent{.unavailable_reason = "\xc3\xa4"};
  sent.lineage = "\xff";
  sent.tasks = {{}};
  sent.big_keys = {{.key = "\xff"}};
  const Request like = StatusRequest{};
  const auto got = std::get<NodeStatus>(DecodeReply(like, EncodeReply(like, sent)).value());
  EXPECT_EQ(got.unavailable_reason, "\xc3\xa4");
  EXPECT_EQ(got.lineage, "\\xff");
  EXPECT_EQ(got.big_keys.at(0).key, "\xff");
  EXPECT_EQ(got.tasks.at(0).eta, absl::InfiniteDuration());
  EXPECT_TRUE(got.health.ok());
}

TEST(AdminWire, ARequestArrivesUnchangedOrIsRefused) {
  const Request backup = BackupRequest{.dir = "/caf\xe9"};
  EXPECT_EQ(std::get<BackupRequest>(DecodeRequest(backup, EncodeRequest(backup)).value()).dir,
            "/caf\xe9");
  const Request labels = SetOptionsRequest{.options = {{"labels", "zone=caf\xe9"}}};
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeRequest(labels, EncodeRequest(labels)).status()));
}

TEST(AdminWire, AReplyKeepsAnUnknownEnumerator) {
  constexpr auto kLaterKind = static_cast<MemberKind>(99);
  NodeStatus sent;
  sent.members = {{.name = "z", .kind = kLaterKind}};
  sent.upgrade_holds = {{"z", static_cast<UpgradeHold::Cause>(99)}};
  const Request like = StatusRequest{};
  const auto got = std::get<NodeStatus>(DecodeReply(like, EncodeReply(like, sent)).value());
  EXPECT_EQ(got.members.at(0).kind, kLaterKind);
  EXPECT_THAT(InfoText(got), HasSubstr("name=z,address=,kind=unknown"));
  EXPECT_THAT(InfoJson(got), HasSubstr(R"("members":[{"name":"z")"));
  EXPECT_EQ(ToString(got.upgrade_holds.at(0)), "'z' holds the upgrade back");
}

TEST(AdminWire, ARequestWithAnUnknownEnumeratorIsRefused) {
  const Request request = GetRequest{.freshness = Freshness{.level = Freshness::kAtLeast}};
  std::string bytes = EncodeRequest(request);
  bytes.at(bytes.find("\x08\x02") + 1) = 9;
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeRequest(request, bytes).status()));
}

TEST(AdminWire, UnknownFieldsAreSkippedAndMalformedOnesAreRefused) {
  using namespace std::string_literals;
  const Request request = GetManyRequest{.keys = {"a", ""}, .database = -1};
  const std::string bytes = "\x0a\x01\x61\x0a\x00\x10"s + std::string(9, '\xff') + "\x01";
  EXPECT_EQ(EncodeRequest(request), bytes);
  // The field 15 as a varint, as 64 bits, as bytes and as 32 bits.
  for (const std::string& unknown : {"x\x81\x01"s, "y12345678"s, "z\x02--"s, "}1234"s}) {
    EXPECT_EQ(EncodeRequest(DecodeRequest(request, unknown + bytes).value()), bytes);
    for (size_t size = 1; size < unknown.size(); ++size)
      EXPECT_FALSE(DecodeRequest(request, bytes + unknown.substr(0, size)).ok()) << unknown;
  }
  for (const std::string& bad : {"\x00\x00"s, "\x7f"s, "z" + std::string(9, '\xff') + "\x01"})
    EXPECT_TRUE(absl::IsInvalidArgument(DecodeRequest(request, bad).status()));
}

TEST(AdminWire, AMessageThatOccursTwiceIsMerged) {
  const Request first = GetRequest{.freshness = Freshness{.level = Freshness::kAtLeast}};
  const std::string both =
      EncodeRequest(first) + EncodeRequest(GetRequest{.freshness = Freshness{.index = 7}});
  const Freshness got = std::get<GetRequest>(DecodeRequest(first, both).value()).freshness.value();
  EXPECT_EQ(got.level, Freshness::kAtLeast);
  EXPECT_EQ(got.index, 7u);
}

TEST(InfoJson, HasPlainNumbersNamesAndSeconds) {
  NodeStatus status{.role = {.role = NodeRole::kMaster, .epoch = 3, .reason = "\"a\"\n"}};
  status.unreplicated.age = absl::Milliseconds(1500);
  status.big_keys = {{.key = "\xff"}, {}};
  const std::string json = InfoJson(status);
  EXPECT_THAT(json, testing::StartsWith(R"({"role":{"role":"master","epoch":3,"master":"",)"));
  for (const char* part : {R"("reason":"\"a\"\n")", R"("age":1.5})", R"("health":null)",
                           R"("replicas":[])", R"([{"database":0,"key":"\\xff","bytes":0},{)"}) {
    EXPECT_THAT(json, HasSubstr(part));
  }
}

}  // namespace
}  // namespace vigil::admin
