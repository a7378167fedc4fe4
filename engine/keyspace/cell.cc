#include "engine/keyspace/cell.h"

#include <bit>
#include <new>

namespace vigil::engine {

static_assert(std::endian::native == std::endian::little,
              "cells hold the low bytes of numbers first");

Cell* Cell::Make(void* memory, const Content& content) {
  Cell* const cell = new (memory) Cell;
  char* out = static_cast<char*>(memory) + kHeadBytes;
  cell->flags_ = FlagsFor(content);
  cell->set_access(0);
  cell->SetVersion(content.database, content.version);
  if (IsWide(content)) {
    Store<4>(content.key.size(), out);
    Store<4>(content.value_bytes(), out + 4);
    out += kWideSizes;
  } else {
    Store<1>(content.key.size(), out);
    Store<2>(content.value_bytes(), out + 1);
    out += kNarrowSizes;
  }
  if (content.expires_at != WallTime{}) {
    Store<8>(static_cast<uint64_t>(content.expires_at.ms), out);
    out += kExpiryBytes;
  }
  std::memcpy(out, content.key.data(), content.key.size());
  out += content.key.size();
  if (!content.value.empty()) std::memcpy(out, content.value.data(), content.value.size());
  if (content.zeros != 0) std::memset(out + content.value.size(), 0, content.zeros);
  return cell;
}

void Cell::Replace(const Content& content) {
  char* const sizes = reinterpret_cast<char*>(this) + kHeadBytes;
  char* const out = mutable_value();
  const bool is_wide = wide();
  SetVersion(content.database, content.version);
  if (is_wide) {
    Store<4>(content.value_bytes(), sizes + 4);
  } else {
    Store<2>(content.value_bytes(), sizes + 1);
  }
  if (content.expires_at != WallTime{})
    Store<8>(static_cast<uint64_t>(content.expires_at.ms),
             sizes + (is_wide ? kWideSizes : kNarrowSizes));
  // Use memmove, because the new value may point into this cell. That happens when a patch is
  // applied or only the expiry changes.
  if (!content.value.empty() && content.value.data() != out)
    std::memmove(out, content.value.data(), content.value.size());
  if (content.zeros != 0) std::memset(out + content.value.size(), 0, content.zeros);
}

}  // namespace vigil::engine
