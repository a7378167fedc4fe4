// PageCache: the read-through cache of one replica of a service, with Vigil or with Redis.
//
// Thread-safety: each thread passes its own number, from 0 to kThreads - 1.
#ifndef VIGIL_TESTS_BENCHMARKS_SERVICE_PAGE_CACHE_H_
#define VIGIL_TESTS_BENCHMARKS_SERVICE_PAGE_CACHE_H_

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "google/protobuf/descriptor.pb.h"
#include "tests/benchmarks/service/messages.h"

namespace vigil::bench::service {

// Any message with some small records would do.
using Page = google::protobuf::DescriptorProto;
using SharedPage = std::shared_ptr<const Page>;

class PageCache {
 public:
  static constexpr int kReaders = 2;
  static constexpr int kThreads = kReaders + 1;  // The last thread invalidates.

  struct Answer {
    SharedPage page;
    bool asked_redis = false;
  };

  virtual ~PageCache() = default;

  virtual Answer Get(int thread, const std::string& key, absl::FunctionRef<SharedPage()> load) = 0;
  virtual void Invalidate(int thread, const std::string& key) = 0;
  virtual Joined AwaitGroup() { return {}; }
};

std::unique_ptr<PageCache> OpenVigilCache(const ReplicaOptions& options);
std::unique_ptr<PageCache> OpenRedisCache(const ReplicaOptions& options);

}  // namespace vigil::bench::service

#endif  // VIGIL_TESTS_BENCHMARKS_SERVICE_PAGE_CACHE_H_
