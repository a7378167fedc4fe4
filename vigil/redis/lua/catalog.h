// Catalog: the libraries of a store, as this port has run them, and their functions by name.
//
// It is only a cache. The store's libraries change behind its back, by replication or an import,
// or because a transaction is undone. So each command begins with Refresh.
//
// Errors: the message is the reply. Thread-safety: thread-compatible.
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

  // Runs the libraries that are new in the store. One that fails, which only an import or a
  // Redis can have brought, is logged and has no functions.
  absl::Status Refresh(Transaction& data, TransactionHost& host);
  // Takes these for the store's libraries. Fails, with no effect, unless all of `added` run,
  // and their functions have new names.
  absl::Status Assume(const rdb::Libraries& kept, const rdb::Libraries& added,
                      TransactionHost& host);
  // Adds a library to the store and to the catalog, without a look at the others. Fails, with
  // no effect, unless it runs and its functions have new names.
  // REQUIRES: Refresh came last, and has found no library of this name.
  absl::Status Append(Transaction& data, const std::string& name, std::string_view source,
                      TransactionHost& host);

  const Loaded& libraries() const { return libraries_; }
  // By its name in any case; null if there is none.
  const Entry* Find(std::string_view function) const;
  size_t function_count() const { return functions_.size(); }

 private:
  // Sets `library`, also if it fails: then without functions.
  absl::Status Load(const std::string& name, std::string_view source, TransactionHost& host,
                    std::shared_ptr<const lua::Library>& library);

  lua::Interpreter& interpreter_;
  Loaded libraries_;
  std::unordered_map<std::string, Entry, SeededHash> functions_;  // in lower case
  std::optional<std::string> checksum_;                           // of the store's value
  uint64_t loads_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_CATALOG_H_
