// The protected database: for keys that must not vanish by accident, even in a cache.
//
//   store.Set("schema", "7", {.database = vigil::kProtectedDatabase});
//
// Every store has it, besides those of Options::databases. A key in it goes only if it
// expires, or if a write names it:
//
//   - No policy evicts it. It counts towards max_memory, so it displaces other keys, and
//     writes are refused when none of those is left.
//   - FlushAll spares it. FlushDatabase, SwapDatabases and DeletePrefix refuse this
//     database with kInvalidArgument.
//   - The Redis port, RDB files, NodeStatus::keyspaces and a Watch of all databases
//     leave it out. Replicas and backups have it.
//
// Keys that begin with "lock:", "queue:" or "rate:" belong to the recipes.
#ifndef VIGIL_PROTECTED_DATABASE_H_
#define VIGIL_PROTECTED_DATABASE_H_

#pragma GCC visibility push(default)
namespace vigil {

inline constexpr int kProtectedDatabase = 126;

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_PROTECTED_DATABASE_H_
