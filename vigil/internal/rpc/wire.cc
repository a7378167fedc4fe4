#include "vigil/internal/rpc/wire.h"

#include <bit>
#include <cmath>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "engine/base/escaping.h"
#include "engine/base/sprintf.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "google/protobuf/dynamic_message.h"
#include "google/protobuf/util/json_util.h"
#include "google/protobuf/wrappers.pb.h"
#include "vigil/internal/option_text.h"
#include "vigil/internal/rpc/fields.h"
#include "vigil/internal/rpc/wire_format.h"
#include "vigil/internal/write/command.h"
#include "vigil/metrics.h"

namespace vigil::admin {
namespace {

namespace pb = google::protobuf;
using Field = pb::FieldDescriptor;

// The name of the map field that holds the status counters without a protobuf field of their own.
constexpr char kMoreCounters[] = "more_counters";

// The types of proto/admin/, in a pool of their own: the application may have linked gRPC's health
// checking or reflection, and a second definition in the global pool would abort the process.
struct Schema {
  Schema() {
    static constexpr unsigned char kBytes[] = {
#include "proto/admin_descriptors.inc"
    };
    // Parsing cannot fail: protoc generated these bytes, and every test of the wire format reads
    // them.
    static_cast<void>(files.ParseFromArray(kBytes, sizeof(kBytes)));
    for (const pb::FileDescriptorProto& file : files.file()) pool.BuildFile(file);
  }

  pb::FileDescriptorSet files;  // Each file comes after the files that it imports.
  pb::DescriptorPool pool;
  pb::DynamicMessageFactory factory;
};

Schema& TheSchema() {
  // Never freed, because other threads may still run during exit().
  static Schema* const schema = new Schema;
  return *schema;
}

const pb::Descriptor* TypeNamed(const std::string& name) {
  return TheSchema().pool.FindMessageTypeByName(name);
}

const pb::MethodDescriptor& DescriptorOf(const Request& request) {
  const Method method = MethodOf(request);
  return *TheSchema().pool.FindMethodByName(absl::StrCat(method.service, ".", method.name));
}

// Covers the types that proto/admin/ uses. It has no packed fields, no zigzag numbers and none of 32
// fixed bits.
uint32_t TagOf(const Field& field) {
  switch (field.type()) {
    case Field::TYPE_STRING:
    case Field::TYPE_BYTES:
    case Field::TYPE_MESSAGE:
      return admin::TagOf(field.number(), WireType::kLengthDelimited);
    case Field::TYPE_FIXED64:
    case Field::TYPE_DOUBLE:
      return admin::TagOf(field.number(), WireType::kFixed64);
    default:
      return admin::TagOf(field.number(), WireType::kVarint);
  }
}

// Returns the field `name` of `type`, or null. The search begins after `previous`, because a struct
// mostly has the order of its message.
const Field* FindField(const pb::Descriptor& type, std::string_view name, const Field* previous) {
  const int count = type.field_count(), first = previous == nullptr ? 0 : previous->index() + 1;
  for (int i = first; i < first + count; ++i) {
    const Field* const field = type.field(i < count ? i : i - count);
    if (field->name() == name) return field;
  }
  return nullptr;
}

// A node must do exactly what it was asked, or refuse. A client must go on with what it understands.
// So only a reply may have an escaped text, or an enumerator that the reader does not know.
enum class Direction { kRequest, kReply };

// Appends the fields of a struct to a message of `type`.
class Encoder {
 public:
  // Returns the message whose fields fill(encoder) has passed to the encoder.
  static std::string Encode(const pb::Descriptor* type, Direction direction, const auto& fill) {
    std::string bytes;
    Encoder encoder(type, direction, bytes);
    fill(encoder);
    return bytes;
  }

  template <typename T>
  void operator()(const char* name, const T& from, const auto&... /*columns*/) {
    if (Find(name)) return Put(from);
    if constexpr (std::is_same_v<T, uint64_t>) {
      if (Find(kMoreCounters)) Put(NamedCounter{name, from});
    }
  }
  // Adds the nested message `name`, as Encode() does. Used for messages that have no C++ struct.
  void Inner(const char* name, const auto& fill) {
    if (Find(name)) PutMessage(fill);
  }

 private:
  Encoder(const pb::Descriptor* type, Direction direction, std::string& to)
      : type_(type), direction_(direction), to_(to) {}
  bool Find(std::string_view name) { return (field_ = FindField(*type_, name, field_)) != nullptr; }
  // Returns true if a zero or an empty string differs from an absent field.
  bool SendsDefault() const { return field_->is_repeated() || field_->has_presence(); }

  void PutMessage(const auto& fill) {
    const size_t begin = to_.size();
    Encoder inner(field_->message_type(), direction_, to_);
    fill(inner);
    NestInField(TagOf(*field_), begin, to_);
  }
  void PutNumber(uint64_t bits) {
    if (bits != 0 || SendsDefault()) AppendNumber(TagOf(*field_), bits, to_);
  }
  void Put(double from) { PutNumber(std::bit_cast<uint64_t>(from)); }
  void Put(const std::string& from) {
    if (from.empty() && !SendsDefault()) return;
    if (field_->type() != Field::TYPE_STRING || direction_ == Direction::kRequest)
      return AppendBytes(TagOf(*field_), from, to_);
    AppendBytes(TagOf(*field_), AsUtf8(from), to_);
  }
  void Put(absl::Duration from) {
    if (from == absl::InfiniteDuration()) return;
    const int64_t seconds = absl::IDivDuration(from, absl::Seconds(1), &from);
    Put(Seconds{seconds, static_cast<int>(absl::ToInt64Nanoseconds(from))});
  }
  void Put(Duration from) { Put(absl::Duration(from)); }
  void Put(FailoverMode from) { Put(std::string(ToString(from))); }
  void Put(Ack from) { Put(option_text::Format(from)); }
  void Put(absl::Time from) { Put(from - absl::UnixEpoch()); }
  void Put(const absl::Status& from) {
    if (!from.ok()) Put(Error{from.raw_code(), std::string(from.message())});
  }
  void Put(const SharedCommand& from) {
    if (from != nullptr) Put(EncodeCommand(*from));
  }
  void Put(const std::map<std::string, std::string>& from) {
    for (const auto& [key, value] : from) Put(MapEntry{key, value});
  }
  template <typename T>
  void Put(const std::optional<T>& from) {
    if (from) Put(*from);
  }
  template <typename T>
  void Put(const std::vector<T>& from) {
    for (const T& each : from) Put(each);
  }
  template <typename T>
  void Put(const T& from) {
    if constexpr (std::is_enum_v<T> || std::is_integral_v<T>) {
      PutNumber(static_cast<uint64_t>(from));
    } else {
      PutMessage([&](Encoder& inner) { VisitFields(from, inner); });
    }
  }

  const pb::Descriptor* const type_;
  const Direction direction_;
  std::string& to_;
  const Field* field_ = nullptr;
};

// Fills the fields of a struct from a message of `type`. Clears `valid` if the message is malformed,
// a text is not UTF-8, or a request has an unknown enumerator. A reply keeps the number of such an
// enumerator, as in Protobuf.
class Decoder {
 public:
  Decoder(const pb::Descriptor* type, Direction direction, std::string_view bytes, bool& valid)
      : type_(type), direction_(direction), valid_(valid) {
    valid_ &= ParseFields(bytes, from_);
  }

  template <typename T>
  void operator()(const char* name, T& to, const auto&... /*columns*/) {
    if (Find(name)) return Get(to);
    if constexpr (std::is_same_v<T, uint64_t>) {
      std::vector<NamedCounter> counters;
      if (Find(kMoreCounters)) Get(counters);
      for (const NamedCounter& counter : counters) {
        if (counter.key == name) to = counter.value;
      }
    }
  }

 private:
  // Selects the field `name`. If the field has several values, the last one counts.
  bool Find(std::string_view name) {
    if ((field_ = FindField(*type_, name, field_)) == nullptr) return false;
    value_ = {};
    ForEachValue([] {});
    return true;
  }
  // Sets value_ to each value of the selected field in turn, and calls `visit`.
  void ForEachValue(const auto& visit) {
    const uint32_t tag = TagOf(*field_);
    for (const WireField& each : from_) {
      if (each.tag != tag) continue;
      value_ = each;
      visit();
    }
  }
  int EnumNumber() {
    const int number = static_cast<int>(value_.bits);
    if (direction_ == Direction::kReply ||
        field_->enum_type()->FindValueByNumber(number) != nullptr)
      return number;
    valid_ = false;
    return 0;
  }

  void Get(double& to) { to = std::bit_cast<double>(value_.bits); }
  void Get(std::string& to) {
    to = value_.bytes;
    valid_ &= field_->type() != Field::TYPE_STRING || AsUtf8(to) == to;
  }
  void Get(absl::Duration& to) {
    std::optional<Seconds> got;
    Get(got);
    to = got ? absl::Seconds(got->seconds) + absl::Nanoseconds(got->nanos)
             : absl::InfiniteDuration();
  }
  void Get(Duration& to) { Get(static_cast<absl::Duration&>(to)); }
  void Get(FailoverMode& to) {
    const bool is_available = value_.bytes == ToString(FailoverMode::kAvailable);
    to = is_available ? FailoverMode::kAvailable : FailoverMode::kStrict;
  }
  // An unknown level is read as the level that promises least.
  void Get(Ack& to) {
    if (option_text::Parse(std::string(value_.bytes), to)) to = Ack::kMemory;
  }
  void Get(absl::Time& to) {
    absl::Duration since;
    Get(since);
    to = absl::UnixEpoch() + since;
  }
  void Get(absl::Status& to) {
    Error got;
    Get(got);
    to = absl::Status(static_cast<absl::StatusCode>(got.code), got.message);
  }
  void Get(SharedCommand& to) {
    std::string bytes;
    Get(bytes);
    if (bytes.empty()) return;
    to = DecodeCommand(std::move(bytes)).value_or(nullptr);
    valid_ &= to != nullptr;
  }
  void Get(std::map<std::string, std::string>& to) {
    std::vector<MapEntry> entries;
    Get(entries);
    for (const auto& [key, value] : entries) to[key] = value;
  }
  template <typename T>
  void Get(std::optional<T>& to) {
    if (value_.tag != 0) Get(to.emplace());
  }
  template <typename T>
  void Get(std::vector<T>& to) {
    ForEachValue([&] { Get(to.emplace_back()); });
  }
  template <typename T>
  void Get(T& to) {
    if constexpr (std::is_enum_v<T>) {
      to = static_cast<T>(EnumNumber());
    } else if constexpr (std::is_integral_v<T>) {
      to = static_cast<T>(value_.bits);
    } else {
      Decoder inner(field_->message_type(), direction_, {}, valid_);
      const auto parse = [&] { valid_ &= ParseFields(value_.bytes, inner.from_); };
      // Protobuf merges the values of a message field that is not repeated.
      field_->is_repeated() ? parse() : ForEachValue(parse);
      VisitFields(to, inner);
    }
  }

  const pb::Descriptor* const type_;
  const Direction direction_;
  bool& valid_;
  WireFields from_;
  const Field* field_ = nullptr;
  WireField value_;  // All zero if the message lacks the selected field.
};

template <typename Variant>
constexpr Direction kDirectionOf =
    std::is_same_v<Variant, Request> ? Direction::kRequest : Direction::kReply;

template <typename Variant>
std::string Encode(const pb::Descriptor* type, const Variant& from) {
  return Encoder::Encode(type, kDirectionOf<Variant>, [&](Encoder& to) {
    std::visit([&](const auto& each) { VisitFields(each, to); }, from);
  });
}

template <typename Variant>
absl::StatusOr<Variant> Decode(const pb::Descriptor* type, std::string_view bytes, Variant to) {
  bool valid = true;
  Decoder from(type, kDirectionOf<Variant>, bytes, valid);
  if (valid) std::visit([&](auto& each) { VisitFields(each, from); }, to);
  if (valid) return to;
  return absl::InvalidArgumentError(
      absl::StrCat("not a valid ", type->full_name(),
                   " (is a text not UTF-8, or is it from another version of Vigil?)"));
}

// --- JSON. Protobuf's JSON printer writes only the strings, because it quotes every 64-bit number.

std::string JsonOf(const std::string& text) {
  pb::StringValue value;
  value.set_value(AsUtf8(text));
  std::string json;
  return pb::util::MessageToJsonString(value, &json).ok() ? json : "null";
}

std::string JsonOf(const pb::Message& message);

std::string JsonOf(const pb::Message& message, const Field* field) {
  const pb::Reflection& how = *message.GetReflection();
  if (field->is_repeated()) {
    std::vector<std::string> items;
    for (int i = 0; i < how.FieldSize(message, field); ++i) {
      items.push_back(field->message_type() ? JsonOf(how.GetRepeatedMessage(message, field, i))
                                            : JsonOf(how.GetRepeatedString(message, field, i)));
    }
    const std::string all = absl::StrJoin(items, ",");
    return field->is_map() ? "{" + all + "}" : "[" + all + "]";
  }
  if (field->has_presence() && !how.HasField(message, field)) return "null";
  switch (field->cpp_type()) {
    case Field::CPPTYPE_BOOL:
      return how.GetBool(message, field) ? "true" : "false";
    case Field::CPPTYPE_INT32:
      return absl::StrCat(how.GetInt32(message, field));
    case Field::CPPTYPE_INT64:
      return absl::StrCat(how.GetInt64(message, field));
    case Field::CPPTYPE_UINT64:
      return absl::StrCat(how.GetUInt64(message, field));
    case Field::CPPTYPE_DOUBLE: {
      const double number = how.GetDouble(message, field);
      return std::isfinite(number) ? absl::StrCat(number) : "null";
    }
    case Field::CPPTYPE_ENUM:
      return JsonOf(absl::AsciiStrToLower(how.GetEnum(message, field)->name()));
    case Field::CPPTYPE_STRING:
      return JsonOf(how.GetString(message, field));
    case Field::CPPTYPE_MESSAGE:
      return JsonOf(how.GetMessage(message, field));
    default:
      return "null";  // No field of the status has any other type.
  }
}

std::string JsonOf(const pb::Message& message) {
  const pb::Descriptor& type = *message.GetDescriptor();
  if (type.options().map_entry())
    return JsonOf(message, type.field(0)) + ":" + JsonOf(message, type.field(1));
  if (type.file()->package() == "google.protobuf") {
    Seconds time;
    bool valid = true;
    const std::string bytes = message.SerializeAsString();
    VisitFields(time, Decoder(&type, Direction::kReply, bytes, valid));
    return Sprintf("%.15g", static_cast<double>(time.seconds) + time.nanos / 1e9);
  }
  std::vector<std::string> members;
  for (int i = 0; i < type.field_count(); ++i) {
    const Field* const field = type.field(i);
    const std::string json = JsonOf(message, field);
    if (field->name() != kMoreCounters) {
      members.push_back(absl::StrCat("\"", field->name(), "\":", json));
    } else if (json != "{}") {
      // Print the entries of more_counters as ordinary members of the enclosing object.
      members.push_back(json.substr(1, json.size() - 2));
    }
  }
  return "{" + absl::StrJoin(members, ",") + "}";
}

// --- Reflection

void AddWithImports(const pb::FileDescriptor& file, Encoder& to) {
  for (const pb::FileDescriptorProto& each : TheSchema().files.file()) {
    if (each.name() == file.name()) to("file_descriptor_proto", each.SerializeAsString());
  }
  for (int i = 0; i < file.dependency_count(); ++i) AddWithImports(*file.dependency(i), to);
}

void AddServices(Encoder& to) {
  for (const pb::FileDescriptorProto& each : TheSchema().files.file()) {
    for (const pb::ServiceDescriptorProto& service : each.service()) {
      const std::string name = absl::StrCat(each.package(), ".", service.name());
      to.Inner("service", [&](Encoder& inner) { inner("name", name); });
    }
  }
}

}  // namespace

std::string EncodeRequest(const Request& request) {
  return Encode(DescriptorOf(request).input_type(), request);
}

absl::StatusOr<Request> DecodeRequest(const Request& like, std::string_view bytes) {
  const auto empty = []<typename R>(const R&) -> Request { return R{}; };
  return Decode(DescriptorOf(like).input_type(), bytes, std::visit(empty, like));
}

std::string EncodeReply(const Request& like, const Reply& reply) {
  return Encode(DescriptorOf(like).output_type(), reply);
}

absl::StatusOr<Reply> DecodeReply(const Request& like, std::string_view bytes) {
  const auto empty = []<typename R>(const R&) -> Reply { return typename R::Reply{}; };
  return Decode(DescriptorOf(like).output_type(), bytes, std::visit(empty, like));
}

std::string Reflect(std::string_view request) {
  std::optional<std::string> name, symbol, list;
  bool valid = true;
  Decoder get(TypeNamed("grpc.reflection.v1.ServerReflectionRequest"), Direction::kRequest, request,
              valid);
  if (valid) {
    get("file_by_filename", name);
    get("file_containing_symbol", symbol);
    get("list_services", list);
  }
  const Schema& schema = TheSchema();
  const pb::FileDescriptor* const file = name     ? schema.pool.FindFileByName(*name)
                                         : symbol ? schema.pool.FindFileContainingSymbol(*symbol)
                                                  : nullptr;
  const auto* const type = TypeNamed("grpc.reflection.v1.ServerReflectionResponse");
  return Encoder::Encode(type, Direction::kReply, [&](Encoder& out) {
    if (file != nullptr) {
      out.Inner("file_descriptor_response", [&](Encoder& to) { AddWithImports(*file, to); });
    } else if (list) {
      out.Inner("list_services_response", AddServices);
    } else {
      out.Inner("error_response", [](Encoder& to) {
        to("error_code", static_cast<int>(absl::StatusCode::kNotFound));
        to("error_message", std::string("no such file or symbol"));
      });
    }
  });
}

}  // namespace vigil::admin

std::string vigil::InfoJson(const NodeStatus& status) {
  const auto* const type = admin::TypeNamed("vigil.admin.v1.NodeStatus");
  const std::unique_ptr<google::protobuf::Message> message(
      admin::TheSchema().factory.GetPrototype(type)->New());
  const auto fill = [&](admin::Encoder& to) { admin::VisitFields(status, to); };
  const std::string bytes = admin::Encoder::Encode(type, admin::Direction::kReply, fill);
  return message->ParseFromString(bytes) ? admin::JsonOf(*message) : "null";
}
