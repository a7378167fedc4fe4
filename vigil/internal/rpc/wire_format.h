// Writes and reads the fields of one protobuf message by their numbers
// (https://protobuf.dev/programming-guides/encoding). A DynamicMessage would do the same, but
// allocates for each field, and takes several times as long.
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_RPC_WIRE_FORMAT_H_
#define VIGIL_INTERNAL_RPC_WIRE_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"

namespace vigil::admin {

enum class WireType : uint32_t { kVarint = 0, kFixed64 = 1, kLengthDelimited = 2, kFixed32 = 5 };

constexpr uint32_t TagOf(int number, WireType type) {
  return static_cast<uint32_t>(number) << 3 | static_cast<uint32_t>(type);
}

// REQUIRES: `tag` is of a kVarint or a kFixed64.
void AppendNumber(uint32_t tag, uint64_t bits, std::string& to);
void AppendBytes(uint32_t tag, std::string_view bytes, std::string& to);
// Turns the bytes of `message` from `begin` on into the value of one field.
void NestInField(uint32_t tag, size_t begin, std::string& message);

struct WireField {
  uint32_t tag = 0;
  uint64_t bits = 0;            // The value of a number.
  std::string_view bytes = {};  // The value of a kLengthDelimited. It points into the message.
};
using WireFields = absl::InlinedVector<WireField, 8>;

// Appends the fields of `message` in their order. Returns false if the message is malformed.
[[nodiscard]] bool ParseFields(std::string_view message, WireFields& to);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_WIRE_FORMAT_H_
