#include "vigil/internal/rpc/wire_format.h"

#include "engine/base/bytes.h"
#include "engine/base/coding.h"

namespace vigil::admin {
namespace {

WireType TypeOf(uint32_t tag) { return static_cast<WireType>(tag & 7); }

// Removes the value of `field`, whose tag is set, from the front of `in`. Returns false if the value
// is truncated, or of a type that proto3 does not have.
bool TakeValue(std::string_view& in, WireField& field) {
  uint64_t size = 0;
  switch (TypeOf(field.tag)) {
    case WireType::kVarint:
      return internal::TakeVarint(in, field.bits);
    case WireType::kFixed64:
      size = sizeof(uint64_t);
      if (size <= in.size()) field.bits = engine::LoadLittleEndian<8>(in.data());
      break;
    case WireType::kFixed32:  // Only a newer version can send one, so it is skipped.
      size = sizeof(uint32_t);
      break;
    case WireType::kLengthDelimited:
      if (!internal::TakeVarint(in, size)) return false;
      break;
    default:
      return false;
  }
  if (size > in.size()) return false;
  field.bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

}  // namespace

void AppendNumber(uint32_t tag, uint64_t bits, std::string& to) {
  internal::AppendVarint(tag, to);
  if (TypeOf(tag) == WireType::kFixed64) return engine::AppendFixed64(bits, to);
  internal::AppendVarint(bits, to);
}

void AppendBytes(uint32_t tag, std::string_view bytes, std::string& to) {
  // Leave room for the small fields after a large value, which would otherwise double the buffer.
  constexpr size_t kSpareBytes = 128;
  if (bytes.size() > to.capacity()) to.reserve(to.size() + bytes.size() + kSpareBytes);
  internal::AppendVarint(tag, to);
  internal::AppendPrefixed(bytes.size(), bytes, to);
}

void NestInField(uint32_t tag, size_t begin, std::string& message) {
  char head[2 * internal::kVarintBytesMax];
  char* const end = internal::StoreVarint(message.size() - begin, internal::StoreVarint(tag, head));
  message.insert(begin, head, static_cast<size_t>(end - head));
}

bool ParseFields(std::string_view message, WireFields& to) {
  while (!message.empty()) {
    uint64_t tag = 0;
    if (!internal::TakeVarint(message, tag) || tag >> 3 == 0 || tag > UINT32_MAX) return false;
    if (!TakeValue(message, to.emplace_back(WireField{static_cast<uint32_t>(tag)}))) return false;
  }
  return true;
}

}  // namespace vigil::admin
