// A cache in front of something slow, with a memory limit and a time to live.
// More pages are requested than fit, so the unpopular ones are evicted.
#include <vigil/vigil.h>

#include <iostream>
#include <random>
#include <string>

namespace {

// Stands for a database query, or a call to another service.
absl::StatusOr<std::string> RenderPage(int id) {
  return "page " + std::to_string(id) + std::string(1000, '.');
}

absl::StatusOr<std::string> GetPage(vigil::Node& cache, int id) {
  return cache.GetOrLoad("page:" + std::to_string(id),
                         [id] { return RenderPage(id); },
                         {.ttl = absl::Minutes(10)});
}

}  // namespace

int main() {
  auto opened = vigil::Node::Open(vigil::Options::ForCache(4 << 20));
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& cache = **opened;

  std::mt19937 random;
  std::geometric_distribution<int> popularity(1.0 / 2000);
  for (int i = 0; i < 100'000; ++i) {
    const auto page = GetPage(cache, popularity(random));
    if (!page.ok()) std::cerr << page.status() << "\n";
  }

  const vigil::NodeStatus status = cache.status();
  std::cout << status.hits << " hits, " << status.misses << " misses, "
            << status.evicted_keys << " evicted\n";
}
