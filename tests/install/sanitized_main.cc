// An application's test, which is built with ThreadSanitizer against the installed library.
//
//   sanitized [ADDRESS...]   uses a cache on several threads, without a race. With addresses, the
//                            nodes form a group.
//   sanitized races          has one race in each kind of function that Vigil calls
#include <vigil/vigil.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace {

void Expect(bool holds) {
  if (!holds) std::_Exit(2);
}

// Orders two threads in time, without a synchronization that ThreadSanitizer would count.
class RelaxedFlag {
 public:
  void Set() { is_set_.store(true, std::memory_order_relaxed); }
  void Wait() const {
    while (!is_set_.load(std::memory_order_relaxed)) std::this_thread::yield();
  }

 private:
  std::atomic<bool> is_set_{false};
};

void UseCache(const vigil::Cache<std::string>& cache) {
  const std::string page(100, 'x');
  for (int i = 0; i < 200; ++i) {
    const std::string key = std::to_string(i % 20);
    Expect(cache.Get(key, [&] { return page; }).ok());
    const auto done = std::make_shared<std::promise<bool>>();
    Expect(cache.async()
               .Get("async" + key, [page](vigil::Done<std::string> loaded) { loaded(page); })
               .Then([done](absl::StatusOr<std::string> got) { done->set_value(got.ok()); })
               .accepted());
    Expect(done->get_future().get());
    if (i % 10 == 9) cache.Invalidate(key).IgnoreError();
  }
}

void RunWithoutRaces(const std::vector<std::string>& peers) {
  std::vector<std::unique_ptr<vigil::CacheNode>> nodes;
  if (peers.empty()) nodes.push_back(vigil::CacheNode::Open({}).value());
  for (const std::string& own : peers)
    nodes.push_back(
        vigil::CacheNode::Open({.group = "shop", .peers = peers, .listen = own}).value());
  for (const auto& node : nodes) Expect(node->WaitUntilReady(absl::Minutes(1)).ok());
  // The threads of a private node take turns, so that each run gives the same reports.
  RelaxedFlag ended[3];
  std::vector<std::jthread> threads;
  for (size_t i = 0; i < 3; ++i) {
    const vigil::Cache<std::string> cache(*nodes[i % nodes.size()], "pages",
                                          {.timeout = absl::Minutes(1)});
    threads.emplace_back([&, i, cache] {
      if (peers.empty() && i > 0) ended[i - 1].Wait();
      UseCache(cache);
      ended[i].Set();
    });
  }
}

}  // namespace

// A report names the variable of its race.
int in_loader, in_async_loader, in_callback, in_codec, in_transaction;

namespace {

// Writes `variable` on a thread of its own, and then lets `call` write it again.
template <int& variable>
void Race(const std::function<void(std::function<void()> write)>& call) {
  RelaxedFlag written, written_again;
  const std::jthread other([&] {
    variable = 1;
    written.Set();
    written_again.Wait();
  });
  written.Wait();
  const auto done = std::make_shared<std::promise<void>>();
  call([done] {
    variable = 2;
    done->set_value();
  });
  done->get_future().wait();
  written_again.Set();
}

struct RacingCodec : vigil::NumberCodec<int> {
  static std::optional<int> Decode(std::string_view) {
    write();
    return 1;
  }
  static inline std::function<void()> write;
};

void RunWithRaces() {
  const auto node = vigil::Node::Open({}).value();
  const vigil::Cache<int> cache(*node, "numbers");
  Race<in_loader>([&](auto write) {
    Expect(cache
               .Get("a",
                    [&] {
                      write();
                      return 1;
                    })
               .ok());
  });
  Race<in_async_loader>([&](auto write) {
    const auto load = [write](vigil::Done<int> loaded) {
      write();
      loaded(1);
    };
    Expect(cache.async().Get("b", load).Then(nullptr).accepted());
  });
  Race<in_callback>([&](auto write) {
    Expect(node->async().Set("k", "v").Then([write](auto) { write(); }).accepted());
  });
  Race<in_codec>([&](auto write) {
    RacingCodec::write = write;
    Expect(vigil::Cache<int, RacingCodec>(*node, "numbers").GetIfPresent("a").ok());
  });
  Race<in_transaction>([&](auto write) {
    Expect(node->Update({"k"},
                        [&](vigil::Transaction&) {
                          write();
                          return absl::OkStatus();
                        })
               .ok());
  });
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments == std::vector<std::string>{"races"}) {
    RunWithRaces();
  } else {
    RunWithoutRaces(arguments);
  }
}
