// A cache in front of something slow, with a memory limit and a time to live.
// More pages are requested than fit, so the unpopular ones are evicted.
//
//   cache [ADDRESS]
#include <vigil/vigil.h>

#include <iostream>
#include <random>
#include <string>
#include <utility>

namespace {

// Stands for a database query, or a call to another service.
std::string RenderPage(int id) {
  return "page " + std::to_string(id) + std::string(1000, '.');
}

std::string GetPage(vigil::Node& cache, int id) {
  const std::string key = "page:" + std::to_string(id);
  if (auto hit = cache.Get(key); hit.ok()) return std::move(hit->data);

  std::string page = RenderPage(id);
  // If the page cannot be cached, the request can still be answered.
  auto write = cache.Set(key, page, {.ttl = absl::Minutes(10)});
  if (!write.ok()) std::cerr << write.status() << "\n";
  return page;
}

}  // namespace

int main(int argc, char** argv) {
  vigil::Options options;
  options.group = "pages";
  options.node_id = "a";
  options.members = {{"a", argc > 1 ? argv[1] : "127.0.0.1:7001"}};
  options.max_memory = 4 << 20;
  auto opened = vigil::Node::Open(options);
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& cache = **opened;

  std::mt19937 random;
  std::geometric_distribution<int> popularity(1.0 / 2000);
  for (int i = 0; i < 100'000; ++i) GetPage(cache, popularity(random));

  const vigil::NodeStatus status = cache.status();
  std::cout << status.hits << " hits, " << status.misses << " misses, "
            << status.evicted_keys << " evicted\n";
}
