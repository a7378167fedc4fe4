// Fields: a hash without the fields that have expired. Every node hides those by its own
// clock, until the master deletes them.
//
//   tree 0   field ─▶ value
//   tree 1   'd' time field           the deadlines, from rank 0 on, the earliest first
//            'f' field ─▶ time
//
// A hash without expiries has no tree 1, and never asks for the time. Writes report their
// changes, and keep the hash due with its first deadline.
//
// Pure. Lifetime: that of its Invocation.
#ifndef VIGIL_ENGINE_TYPES_FIELDS_H_
#define VIGIL_ENGINE_TYPES_FIELDS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/types/invocation.h"

namespace vigil::engine {

class Fields {
 public:
  Fields(Invocation& op, Collection& hash)
      : op_(op),
        hash_(hash),
        values_(hash.tree(0, TreeOrder::kHash)),
        expiries_(hash.tree(1, TreeOrder::kKey)) {}

  uint64_t size() const { return values_.size() - CountExpired(); }
  std::optional<std::string_view> Find(std::string_view field) const;
  // As if it were a key, for updates.h.
  KeyState StateOf(std::string_view field) const;
  // Whoever reads this tree skips what HasExpired().
  const Tree& stored() const { return values_; }
  bool HasExpired(std::string_view field) const {
    return IsPast(hash_.due()) && IsPast(ExpiryOf(field));
  }

  // A time of zero is never. True: the field is new.
  bool Put(std::string_view field, std::string_view value, WallTime expires_at);
  bool Erase(std::string_view field);  // true: it was there
  // REQUIRES: the field exists.
  void SetExpiry(std::string_view field, WallTime at);
  // As many as a short turn and one record allow.
  void DeleteSomeExpired();

 private:
  bool IsPast(WallTime at) const { return at != WallTime{} && at <= op_.expiry_cutoff(); }
  WallTime ExpiryOf(std::string_view field) const;
  uint64_t CountExpired() const;
  bool Remove(std::string_view field, ElementChange::Kind why);
  void Schedule(std::string_view field, WallTime at);

  Invocation& op_;
  Collection& hash_;
  Tree values_;
  Tree expiries_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_FIELDS_H_
