// Fields: a view of a hash that hides expired fields. Each node hides them by its own clock, until
// the master deletes them.
//
//   tree 0   field ─▶ value
//   tree 1   'd' time field           the deadlines, from rank 0 on, the earliest first
//            'f' field ─▶ time
//
// A hash without expiries has no tree 1, and never reads the clock. Writes report their changes,
// and keep the hash's timer set to the earliest deadline.
//
// Pure. Lifetime: valid as long as its Invocation.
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
  // Returns the field as a KeyState, so that the functions of updates.h can work on it.
  KeyState StateOf(std::string_view field) const;
  // Returns all stored fields. The caller must skip those for which HasExpired() is true.
  const Tree& stored() const { return values_; }
  bool HasExpired(std::string_view field) const {
    return IsPast(hash_.due()) && IsPast(ExpiryOf(field));
  }

  // Returns true if the field is new. An `expires_at` of zero means never.
  bool Put(std::string_view field, std::string_view value, WallTime expires_at);
  bool Erase(std::string_view field);  // Returns true if the field existed.
  // REQUIRES: the field exists.
  void SetExpiry(std::string_view field, WallTime at);
  // Deletes as many expired fields as fit into a short time slice and one record.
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
