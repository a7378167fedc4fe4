// InnerNode: holds the present inner node of a CacheNode, and connects it to the caches and to
// the store of the recipes.
//
// Thread-safety: any thread may call status(). One thread at a time calls the other methods.
// Lifetime: `backend` and `store` outlive it.
#ifndef VIGIL_INTERNAL_CACHE_NODE_INNER_NODE_H_
#define VIGIL_INTERNAL_CACHE_NODE_INNER_NODE_H_

#include <memory>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "vigil/internal/cache_node/cache_node_backend.h"
#include "vigil/internal/cache_node/formation.h"
#include "vigil/internal/cache_node/replaceable_store.h"
#include "vigil/internal/node/node_parts.h"

namespace vigil {

class InnerNode {
 public:
  InnerNode(CacheNodeBackend& backend, ReplaceableStore& store, NodeOwner owner)
      : backend_(backend), store_(store), owner_(std::move(owner)) {}
  ~InnerNode() { Discard(); }

  // REQUIRES: there is no node.
  absl::Status Open(const Options& options);
  // Connect() lets the writes of the caches use the node, and Attach() also their reads.
  // REQUIRES: there is a node.
  void Connect(Lineage lineage = {}) {
    backend_.Connect(*parts_->cache_backend, *backend_.caches(), lineage);
  }
  void Attach();
  // Both detach the caches and destroy the node, if there is one. Only Leave() first hands over and
  // gives up the node's vote, which takes at most half of its close_timeout. It returns the facts of the
  // closed node.
  void Discard();
  InnerNodeFacts Leave();

  // Returns the parts of the node, or null if there is no node.
  NodeParts* parts() const { return parts_; }
  InnerNodeFacts facts() const;
  NodeStatus status() const;

 private:
  Node* node() const;
  void Detach();
  void Destroy();

  CacheNodeBackend& backend_;
  ReplaceableStore& store_;
  const NodeOwner owner_;
  NodeParts* parts_ = nullptr;
  Subscription changes_;  // Passes the changes of the attached node to the backend's listeners.
  mutable Mutex mu_;
  std::unique_ptr<Node> node_ ABSL_GUARDED_BY(mu_);
  // What status() says about the node while there is none.
  ServerStatus server_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_INNER_NODE_H_
