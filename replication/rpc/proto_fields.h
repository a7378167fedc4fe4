// Copies plain values to and from protobuf messages. Each message has one table of its fields,
// which serves both directions:
//
//   VIGIL_PROTO_FIELDS(v1::Member, F(name, ReadWord), F(id))
//
//   F(name)                 the field and the member of this name
//   AS(field, member)       where the names differ
//   ONE_OF(field, variant, Type)   a field of a oneof, and its alternative
//
// F and AS take up to two more arguments. The first is a function that converts the protobuf field
// to the C++ member when reading. The second converts the member to the field when writing. An
// empty std::optional corresponds to an absent field. Members that are not in the table are not
// sent.
//
// Unlike reflection, a table compiles to calls of the generated accessors.
#ifndef VIGIL_REPLICATION_RPC_PROTO_FIELDS_H_
#define VIGIL_REPLICATION_RPC_PROTO_FIELDS_H_

#include <concepts>
#include <optional>
#include <ranges>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/shared_bytes.h"
#include "replication/protocol/position.h"

// Files that define tables abbreviate VIGIL_PROTO_FIELD, VIGIL_PROTO_FIELD_AS and
// VIGIL_PROTO_ONE_OF as F, AS and ONE_OF. A table must be in the namespace of its C++ type, or in
// vigil::replication.
#define VIGIL_PROTO_FIELDS(Proto, ...) \
  void VisitProto(const Proto&, auto& value, auto&& visit) { __VA_ARGS__; }
#define VIGIL_PROTO_FIELD(name, ...) VIGIL_PROTO_FIELD_AS(name, name __VA_OPT__(, ) __VA_ARGS__)
#define VIGIL_PROTO_FIELD_AS(field, member, ...) \
  visit(VIGIL_PROTO_ACCESSORS(field), value.member __VA_OPT__(, ) __VA_ARGS__)
#define VIGIL_PROTO_ONE_OF(field, variant, Type) \
  visit.template OneOf<Type>(VIGIL_PROTO_ACCESSORS(field), variant)

#define VIGIL_PROTO_ACCESSORS(field)                                                             \
  ::vigil::replication::AccessorsOf([](auto& proto) -> decltype(auto) { return proto.field(); }, \
                                    [](auto& proto) { return proto.has_##field(); },             \
                                    [](auto& proto, auto to) { proto.set_##field(to); },         \
                                    [](auto& proto) -> auto& { return *proto.mutable_##field(); })

namespace vigil::replication {

// Bundles the accessors of a protobuf field. No field has all four accessors, but they are generic
// lambdas, so only those that are called get compiled.
template <typename Get, typename Has, typename Set, typename Edit>
auto AccessorsOf(Get get, Has has, Set set, Edit edit) {
  struct Accessors {
    Get get;
    Has has;
    Set set;
    Edit edit;
  };
  return Accessors{get, has, set, edit};
}

template <typename T>
concept IsOptional = std::same_as<std::remove_const_t<T>, std::optional<typename T::value_type>>;
template <typename T>
concept IsId =
    std::same_as<std::remove_const_t<T>, NodeId> || std::same_as<std::remove_const_t<T>, Lineage>;

// WriteProto and ReadProto fill `to`, which must be empty. `Proto` is a message or a repeated
// field. Unless `from` is const, its strings may be moved.
template <typename Value, typename Proto>
void WriteProto(Value& from, Proto& to);
template <typename Proto, typename Value>
void ReadProto(Proto& from, Value& to);

template <typename Proto>
struct ProtoWriter {
  template <typename T>
  void operator()(auto field, T& member, auto... functions) {
    if constexpr (IsOptional<T>) {
      if (member) (*this)(field, *member, functions...);
    } else if constexpr (sizeof...(functions) == 2) {
      auto written = std::get<1>(std::tuple(functions...))(member);
      (*this)(field, written);
    } else if constexpr (std::is_scalar_v<T>) {
      field.set(to, member);
    } else if constexpr (IsId<T>) {
      field.set(to, member.value);
    } else {
      WriteProto(member, field.edit(to));
    }
  }
  template <typename Type>
  void OneOf(auto field, auto& variant) {
    if (auto* held = std::get_if<Type>(&variant)) (*this)(field, *held);
  }

  Proto& to;
};

template <typename Proto>
struct ProtoReader {
  template <typename T>
  void operator()(auto field, T& member, auto... functions) {
    if constexpr (IsOptional<T>) {
      if (field.has(from)) (*this)(field, member.emplace(), functions...);
    } else if constexpr (sizeof...(functions) > 0) {
      member = std::get<0>(std::tuple(functions...))(field.get(from));
    } else if constexpr (std::is_scalar_v<T> || IsId<T>) {
      member = T{field.get(from)};
    } else if constexpr (std::same_as<T, std::string> || std::same_as<T, SharedBytes>) {
      member = std::move(Take(field));
    } else {
      ReadProto(field.get(from), member);
    }
  }
  template <typename Type>
  void OneOf(auto field, auto& variant) {
    if (field.has(from)) ReadProto(Take(field), variant.template emplace<Type>());
  }
  auto& Take(auto field) {
    if constexpr (std::is_const_v<Proto>) {
      return field.get(from);
    } else {
      return field.edit(from);
    }
  }

  Proto& from;
};

template <typename Value, typename Proto>
void WriteProto(Value& from, Proto& to) {
  if constexpr (std::same_as<Value, SharedBytes>) {
    to = std::move(from).ToString();
  } else if constexpr (std::same_as<Proto, std::string>) {
    to = std::move(from);
  } else if constexpr (requires { from.entries(); }) {  // such as a History
    WriteProto(from.entries(), to);
  } else if constexpr (std::ranges::range<Value>) {
    for (auto& each : from) WriteProto(each, *to.Add());
  } else {
    VisitProto(to, from, ProtoWriter<Proto>{to});
  }
}

template <typename Proto, typename Value>
void ReadProto(Proto& from, Value& to) {
  if constexpr (requires { to.entries(); }) {
    std::vector<typename Value::Entry> entries;
    ReadProto(from, entries);
    to = Value(std::move(entries));
  } else if constexpr (std::ranges::range<Value>) {
    for (auto& each : from) ReadProto(each, to.emplace_back());
  } else {
    VisitProto(from, to, ProtoReader<Proto>{from});
  }
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_PROTO_FIELDS_H_
