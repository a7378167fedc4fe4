// Catalog: the store's function libraries, as loaded into this Redis port's interpreter, with an
// index of their functions by name.
//
// The catalog is only a cache. Replication, an import or a rolled-back transaction can change the
// stored libraries without notice, so each command must call Refresh() first.
//
// Errors: an error's message is the text of the reply to the client.
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_LUA_CATALOG_H_
#define VIGIL_REDIS_LUA_CATALOG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "engine/base/seeded_hash.h"
#include "vigil/redis/lua/transaction_host.h"
#include "vigil/redis/rdb/libraries.h"

namespace vigil::redis {

class Catalog {
 public:
  using Loaded = std::map<std::string, std::shared_ptr<const lua::Library>>;
  struct Entry {
    const lua::Library* library;
    const lua::Function* function;
  };

  explicit Catalog(lua::Interpreter& interpreter) : interpreter_(interpreter) {}

  // Loads the libraries that are new in the store. A library that fails to load is logged and has
  // no functions. Such a library can only come from an import or from a Redis master.
  absl::Status Refresh(Transaction& data, TransactionHost& host);
  // Replaces the catalog's contents with `kept` and `added`. Fails without effect if a library in
  // `added` does not load or reuses a function name.
  absl::Status Assume(const rdb::Libraries& kept, const rdb::Libraries& added,
                      TransactionHost& host);
  // Adds a library to the store and to the catalog, without reading the other libraries. Fails
  // without effect if the library does not load or reuses a function name.
  // REQUIRES: the previous call was Refresh(), and it found no library called `name`.
  absl::Status Append(Transaction& data, const std::string& name, std::string_view source,
                      TransactionHost& host);

  const Loaded& libraries() const { return libraries_; }
  // Looks up a function by name, ignoring case. Returns null if there is no such function.
  const Entry* Find(std::string_view function) const;
  size_t function_count() const { return functions_.size(); }

 private:
  // Runs `source` in the interpreter, and stores the result in `library`. After an error, `library`
  // is still set, but has no functions.
  absl::Status Load(const std::string& name, std::string_view source, TransactionHost& host,
                    std::shared_ptr<const lua::Library>& library);

  lua::Interpreter& interpreter_;
  Loaded libraries_;
  std::unordered_map<std::string, Entry, SeededHash> functions_;  // Indexed by lower-case name.
  std::optional<std::string> checksum_;  // The checksum of the stored libraries that are loaded.
  uint64_t loads_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_CATALOG_H_
