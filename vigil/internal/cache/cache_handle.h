// CacheHandle: the state that all copies of a Cache object share. untyped_cache.cc defines its methods.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_HANDLE_H_
#define VIGIL_INTERNAL_CACHE_CACHE_HANDLE_H_

#include <memory>
#include <string>
#include <string_view>

#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/hit_path.h"

namespace vigil {

struct CacheHandle {
  absl::Status Check() const { return guard.refuses() ? guard.Refusal() : valid; }
  bool TryHit(const HitRequest& read, absl::Status& result) const;
  // Returns what a read that may not load would serve. `key` is a full key in kCacheDatabase. On a
  // client this waits for the master.
  CacheDecision LookUp(std::string key, WallTime now, MonoTime mono) const;
  absl::Status Miss(std::string_view key, CacheCall::Request request) const;

  Ack ResolveAck() const;
  struct WriteCommand {
    absl::StatusOr<SharedCommand> command;  // kInvalidArgument if the entry cannot be stored.
    SharedEntry value = nullptr;            // The entry of a Set.
  };
  WriteCommand SetCommand(const KeyName& key, internal::LoadedEntry loaded) const;
  WriteCommand InvalidateCommand(const KeyName& key) const;
  // Write() and BeginWrite() invalidate `key` in this process, and then send the command unless it
  // is an error.
  absl::StatusOr<Receipt> Write(const KeyName& key, const WriteCommand& what) const;
  AsyncOperation BeginWrite(const KeyName& key, const WriteCommand& what, Done<Receipt> done) const;

  absl::StatusOr<Outcome> Execute(const Command& command) const;
  // Like Execute(), but fail at once if `command` is an error, or if the group cannot take it.
  absl::StatusOr<Outcome> Send(const absl::StatusOr<SharedCommand>& command) const;
  AsyncOperation BeginSend(const absl::StatusOr<SharedCommand>& command, Done<Outcome> done) const;
  absl::StatusOr<HookedAsync::Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) const;
  // REQUIRES: `store` is null.
  ReplaceableBackend& cache_node() const {
    return static_cast<ReplaceableBackend&>(ref->service->backend());
  }

  Store* const store;  // Null in a CacheNode.
  const std::string name;
  const CallGuard guard;
  absl::Status valid = {};
  // `ref` and `data` are set only if `valid` is OK.
  std::shared_ptr<const CacheRef> ref = nullptr;
  const engine::CacheReader* data = nullptr;  // Null except in a Node.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_HANDLE_H_
