#include "vigil/internal/rpc/wire.h"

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

std::unique_ptr<pb::Message> NewMessage(const pb::Descriptor* type) {
  return std::unique_ptr<pb::Message>(TheSchema().factory.GetPrototype(type)->New());
}

std::unique_ptr<pb::Message> NewMessage(const std::string& type) {
  return NewMessage(TheSchema().pool.FindMessageTypeByName(type));
}

const pb::MethodDescriptor& DescriptorOf(const Request& request) {
  const Method method = MethodOf(request);
  return *TheSchema().pool.FindMethodByName(absl::StrCat(method.service, ".", method.name));
}

// Fills a message with the fields of a struct.
class Encoder {
 public:
  explicit Encoder(pb::Message& to) : to_(&to), how_(*to.GetReflection()) {}

  template <typename T>
  void operator()(const char* name, const T& from, const auto&... /*columns*/) {
    if (Find(name)) return Put(from);
    if constexpr (std::is_same_v<T, uint64_t>) {
      if (Find(kMoreCounters)) Put(NamedCounter{name, from});
    }
  }
  // Returns an encoder for the nested message `name`. Used for messages that have no C++ struct.
  Encoder Inner(const char* name) {
    Find(name);
    return Inner();
  }

 private:
  bool Find(const char* name) {
    field_ = to_->GetDescriptor()->FindFieldByName(name);
    return field_ != nullptr;
  }
  Encoder Inner() {
    return Encoder(field_->is_repeated() ? *how_.AddMessage(to_, field_)
                                         : *how_.MutableMessage(to_, field_));
  }

  void Put(bool from) { how_.SetBool(to_, field_, from); }
  void Put(int from) { how_.SetInt32(to_, field_, from); }
  void Put(int64_t from) { how_.SetInt64(to_, field_, from); }
  void Put(uint32_t from) { how_.SetUInt32(to_, field_, from); }
  void Put(uint64_t from) { how_.SetUInt64(to_, field_, from); }
  void Put(double from) { how_.SetDouble(to_, field_, from); }
  void Put(const std::string& from) {
    std::string sent = field_->type() == Field::TYPE_STRING ? AsUtf8(from) : from;
    if (field_->is_repeated()) {
      how_.AddString(to_, field_, std::move(sent));
    } else {
      how_.SetString(to_, field_, std::move(sent));
    }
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
    if constexpr (std::is_enum_v<T>) {
      how_.SetEnumValue(to_, field_, static_cast<int>(from));
    } else {
      VisitFields(from, Inner());
    }
  }

  pb::Message* const to_;
  const pb::Reflection& how_;
  const Field* field_ = nullptr;
};

// Fills the fields of a struct from a message. Clears `valid` if an enumeration has an unknown
// value.
class Decoder {
 public:
  Decoder(const pb::Message& from, bool& valid)
      : from_(from), how_(*from.GetReflection()), valid_(valid) {}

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
  bool Find(const char* name) {
    field_ = from_.GetDescriptor()->FindFieldByName(name);
    return field_ != nullptr;
  }
  Decoder Inner() {
    return {field_->is_repeated() ? how_.GetRepeatedMessage(from_, field_, index_)
                                  : how_.GetMessage(from_, field_),
            valid_};
  }
  int EnumNumber() {
    const int number = how_.GetEnumValue(from_, field_);
    if (field_->enum_type()->FindValueByNumber(number)) return number;
    valid_ = false;
    return 0;
  }

  void Get(bool& to) { to = how_.GetBool(from_, field_); }
  void Get(int& to) { to = how_.GetInt32(from_, field_); }
  void Get(int64_t& to) { to = how_.GetInt64(from_, field_); }
  void Get(uint32_t& to) { to = how_.GetUInt32(from_, field_); }
  void Get(uint64_t& to) { to = how_.GetUInt64(from_, field_); }
  void Get(double& to) { to = how_.GetDouble(from_, field_); }
  void Get(std::string& to) {
    to = field_->is_repeated() ? how_.GetRepeatedString(from_, field_, index_)
                               : how_.GetString(from_, field_);
  }
  void Get(absl::Duration& to) {
    std::optional<Seconds> got;
    Get(got);
    to = got ? absl::Seconds(got->seconds) + absl::Nanoseconds(got->nanos)
             : absl::InfiniteDuration();
  }
  void Get(Duration& to) { Get(static_cast<absl::Duration&>(to)); }
  void Get(FailoverMode& to) {
    const bool is_available = how_.GetString(from_, field_) == ToString(FailoverMode::kAvailable);
    to = is_available ? FailoverMode::kAvailable : FailoverMode::kStrict;
  }
  // A node of Vigil 0.7 names no default Ack. Its writes wait for kMemory, unless it was told more.
  void Get(Ack& to) {
    if (option_text::Parse(how_.GetString(from_, field_), to)) to = Ack::kMemory;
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
    if (how_.HasField(from_, field_)) Get(to.emplace());
  }
  template <typename T>
  void Get(std::vector<T>& to) {
    for (index_ = 0; index_ < how_.FieldSize(from_, field_); ++index_) Get(to.emplace_back());
  }
  template <typename T>
  void Get(T& to) {
    if constexpr (std::is_enum_v<T>) {
      to = static_cast<T>(EnumNumber());
    } else {
      VisitFields(to, Inner());
    }
  }

  const pb::Message& from_;
  const pb::Reflection& how_;
  bool& valid_;
  const Field* field_ = nullptr;
  int index_ = 0;  // The index of the current element of a repeated field.
};

template <typename Variant>
std::string Encode(const pb::Descriptor* type, const Variant& from) {
  const auto message = NewMessage(type);
  std::visit([&](const auto& each) { VisitFields(each, Encoder(*message)); }, from);
  return message->SerializeAsString();
}

template <typename Variant>
absl::StatusOr<Variant> Decode(const pb::Descriptor* type, std::string_view bytes, Variant to) {
  const auto message = NewMessage(type);
  bool valid = message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  if (valid) std::visit([&](auto& each) { VisitFields(each, Decoder(*message, valid)); }, to);
  if (valid) return to;
  return absl::InvalidArgumentError(
      absl::StrCat("not a valid ", type->full_name(), " (is it from another version of Vigil?)"));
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
    VisitFields(time, Decoder(message, valid));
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
  const auto in = NewMessage("grpc.reflection.v1.ServerReflectionRequest");
  std::optional<std::string> name, symbol, list;
  if (bool valid = in->ParseFromArray(request.data(), static_cast<int>(request.size()))) {
    Decoder get(*in, valid);
    get("file_by_filename", name);
    get("file_containing_symbol", symbol);
    get("list_services", list);
  }
  const Schema& schema = TheSchema();
  const pb::FileDescriptor* const file = name     ? schema.pool.FindFileByName(*name)
                                         : symbol ? schema.pool.FindFileContainingSymbol(*symbol)
                                                  : nullptr;
  const auto out = NewMessage("grpc.reflection.v1.ServerReflectionResponse");
  if (file != nullptr) {
    Encoder files = Encoder(*out).Inner("file_descriptor_response");
    AddWithImports(*file, files);
  } else if (list) {
    Encoder services = Encoder(*out).Inner("list_services_response");
    for (const pb::FileDescriptorProto& each : schema.files.file()) {
      for (const pb::ServiceDescriptorProto& service : each.service())
        services.Inner("service")("name", absl::StrCat(each.package(), ".", service.name()));
    }
  } else {
    Encoder error = Encoder(*out).Inner("error_response");
    error("error_code", static_cast<int>(absl::StatusCode::kNotFound));
    error("error_message", std::string("no such file or symbol"));
  }
  return out->SerializeAsString();
}

}  // namespace vigil::admin

std::string vigil::InfoJson(const NodeStatus& status) {
  const auto message = admin::NewMessage("vigil.admin.v1.NodeStatus");
  admin::VisitFields(status, admin::Encoder(*message));
  return admin::JsonOf(*message);
}
