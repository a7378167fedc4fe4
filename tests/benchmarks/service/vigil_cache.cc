// The PageCache of a replica that uses Vigil: a CacheNode with default options, and shared objects.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/service/page_cache.h"
#include "vigil/vigil.h"

namespace vigil::bench::service {
namespace {

class VigilCache : public PageCache {
 public:
  explicit VigilCache(const CacheNodeOptions& options)
      : node_(Must(CacheNode::Open(options))),
        pages_(*node_, "pages", {.ttl = absl::Seconds(kTtlSeconds)}) {}

  Answer Get(int, const std::string& key, absl::FunctionRef<SharedPage()> load) override {
    return {Must(pages_.Get(key, [&] { return load(); }))};
  }

  void Invalidate(int, const std::string& key) override { Must(pages_.Invalidate(key)); }

  Joined AwaitGroup() override {
    Must(node_->WaitUntilReady(absl::Minutes(1)));
    return {.master = node_->status().role.role == NodeRole::kMaster};
  }

 private:
  const std::unique_ptr<CacheNode> node_;
  const Cache<SharedPage> pages_;
};

}  // namespace

std::unique_ptr<PageCache> OpenVigilCache(const ReplicaOptions& options) {
  const std::vector<std::string> peers = absl::StrSplit(options.peers, ',');
  return std::make_unique<VigilCache>(CacheNodeOptions{.group = "service",
                                                       .peers = peers,
                                                       .max_memory = kMemoryMib << 20,
                                                       .listen = options.listen});
}

}  // namespace vigil::bench::service
