// Collections: the methods by which a Node, a Client, a Transaction and Node::async() create
// handles (handle.h). To use a handle, include vigil/vigil.h or the header of its type.
#ifndef VIGIL_TYPES_COLLECTIONS_H_
#define VIGIL_TYPES_COLLECTIONS_H_

#include <string_view>

#include "vigil/items.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

// clang-format off
template <typename Target> class HashHandle;         // hash.h
template <typename Target> class ListHandle;         // list.h
template <typename Target> class SetHandle;          // set.h
template <typename Target> class SortedSetHandle;    // sorted_set.h
template <typename Target> class StreamHandle;       // stream.h
template <typename Target> class GeoHandle;          // geo.h
template <typename Target> class BitmapHandle;       // bitmap.h
template <typename Target> class HyperLogLogHandle;  // hyperloglog.h
template <typename Target> class KeyHandle;          // key.h
// clang-format on

template <typename Target>
class Collections {
 public:
  HashHandle<Target> Hash(const KeyName& key) { return {self(), key}; }
  HashHandle<Target> Hash(OneString key, const KeyOptions& options) { return Hash({key, options}); }
  ListHandle<Target> List(const KeyName& key) { return {self(), key}; }
  ListHandle<Target> List(OneString key, const KeyOptions& options) { return List({key, options}); }
  SetHandle<Target> UnorderedSet(const KeyName& key) { return {self(), key}; }
  SetHandle<Target> UnorderedSet(OneString key, const KeyOptions& options) {
    return UnorderedSet({key, options});
  }
  SortedSetHandle<Target> SortedSet(const KeyName& key) { return {self(), key}; }
  SortedSetHandle<Target> SortedSet(OneString key, const KeyOptions& options) {
    return SortedSet({key, options});
  }
  StreamHandle<Target> Stream(const KeyName& key) { return {self(), key}; }
  StreamHandle<Target> Stream(OneString key, const KeyOptions& options) {
    return Stream({key, options});
  }
  // A geospatial index is stored as a sorted set.
  GeoHandle<Target> Geo(const KeyName& key) { return {self(), key}; }
  GeoHandle<Target> Geo(OneString key, const KeyOptions& options) { return Geo({key, options}); }
  // Bitmaps and HyperLogLogs are stored as strings.
  BitmapHandle<Target> Bitmap(const KeyName& key) { return {self(), key}; }
  BitmapHandle<Target> Bitmap(OneString key, const KeyOptions& options) {
    return Bitmap({key, options});
  }
  HyperLogLogHandle<Target> HyperLogLog(const KeyName& key) { return {self(), key}; }
  HyperLogLogHandle<Target> HyperLogLog(OneString key, const KeyOptions& options) {
    return HyperLogLog({key, options});
  }
  // Returns a handle that copies, moves or sorts a key, and offers the less common string commands.
  KeyHandle<Target> Key(const KeyName& key) { return {self(), key}; }
  KeyHandle<Target> Key(OneString key, const KeyOptions& options) { return Key({key, options}); }

 protected:
  ~Collections() = default;

 private:
  Target& self() { return static_cast<Target&>(*this); }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_COLLECTIONS_H_
