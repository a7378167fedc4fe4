#include "engine/keyspace/cell.h"

#include <bit>
#include <new>

namespace vigil::engine {

static_assert(std::endian::native == std::endian::little,
              "cells hold the low bytes of numbers first");

Cell* Cell::Make(void* memory, const Content& content) {
  Cell* const cell = new (memory) Cell;
  char* out = static_cast<char*>(memory) + kHeadBytes;
  cell->flags_ =
      static_cast<uint8_t>(static_cast<int>(content.type) << kTypeShift);
  cell->set_access(0);
  cell->SetVersion(content.database, content.version);
  if (IsWide(content)) {
    cell->flags_ |= kWide;
    Store<4>(content.key.size(), out);
    Store<4>(content.value_bytes(), out + 4);
    out += kWideSizes;
  } else {
    Store<1>(content.key.size(), out);
    Store<2>(content.value_bytes(), out + 1);
    out += kNarrowSizes;
  }
  if (content.expires_at != WallTime{}) {
    cell->flags_ |= kExpires;
    Store<8>(static_cast<uint64_t>(content.expires_at.ms), out);
    out += kExpiryBytes;
  }
  std::memcpy(out, content.key.data(), content.key.size());
  out += content.key.size();
  if (!content.value.empty())
    std::memcpy(out, content.value.data(), content.value.size());
  if (content.zeros != 0)
    std::memset(out + content.value.size(), 0, content.zeros);
  return cell;
}

void Cell::Replace(const Content& content) {
  SetVersion(database(), content.version);
  char* const sizes = reinterpret_cast<char*>(this) + kHeadBytes;
  wide() ? Store<4>(content.value_bytes(), sizes + 4)
         : Store<2>(content.value_bytes(), sizes + 1);
  if (expires())
    Store<8>(static_cast<uint64_t>(content.expires_at.ms),
             sizes + SizesBytes());
  // The value may be this cell's own: for a patch, or if only the expiry changes.
  if (!content.value.empty() && content.value.data() != value().data())
    std::memmove(mutable_value(), content.value.data(), content.value.size());
  if (content.zeros != 0)
    std::memset(mutable_value() + content.value.size(), 0, content.zeros);
}

}  // namespace vigil::engine
