// A service that embeds Vigil, as vigil/package/kubernetes/statefulset.yaml runs it. At SIGTERM it
// closes its node, so a master hands over before the process ends.
//
//   pod NAME=ADDRESS LISTEN_ADDRESS FOUNDER=ADDRESS...
//
// The founders form the group when all of them run, so no pod can form one alone. Any other pod
// joins them, and votes only in place of a founder that is down. The data are in ./NAME.
//
//   VIGIL_SECRET  the members' secret
//   READ_ONLY_SECRET  if it is set, a secret for monitoring
//   MAX_MEMORY    as in "512mb"
//   FOUNDED       if it is set, the founders join, too, and never form a group again
#include <signal.h>
#include <vigil/vigil.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

vigil::MemberAddress ParseMember(const std::string& word) {
  const size_t equals = word.find('=');
  return {word.substr(0, equals), word.substr(equals + 1)};
}

void SetMembers(const vigil::MemberAddress& self, const std::vector<vigil::MemberAddress>& founders,
                vigil::Options& options) {
  options.node_id = self.name;
  // Further pods are spares, so any number of them can be scaled away at once.
  options.autopilot = vigil::AutopilotOptions{.max_voters = 3};
  if (std::getenv("FOUNDED") == nullptr &&
      std::ranges::count(founders, self.name, &vigil::MemberAddress::name) > 0) {
    options.members = founders;
    return;
  }
  options.members = {self};
  for (const vigil::MemberAddress& founder : founders) options.join.push_back(founder.address);
}

int main(int argc, char** argv) {
  const char* secret = std::getenv("VIGIL_SECRET");
  const char* max_memory = std::getenv("MAX_MEMORY");
  const auto limit = vigil::ParseOptions({{"max_memory", max_memory ? max_memory : ""}});
  if (argc < 4 || secret == nullptr || !limit.ok()) {
    std::cerr << "usage: VIGIL_SECRET=... MAX_MEMORY=... pod NAME=ADDRESS "
                 "LISTEN FOUNDER=ADDRESS...\n";
    return 2;
  }
  // Before any thread starts, so that only sigtimedwait receives the signal.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  vigil::Options options;
  options.group = "shop";
  std::vector<vigil::MemberAddress> founders;
  for (int i = 3; i < argc; ++i) founders.push_back(ParseMember(argv[i]));
  SetMembers(ParseMember(argv[1]), founders, options);
  options.listen = argv[2];
  options.max_memory = *limit->max_memory;
  options.eviction = vigil::Eviction::kNoEviction;  // unless it is a cache
  options.data_dir = options.node_id;
  options.security.secrets.push_back(secret);
  if (const char* monitoring = std::getenv("READ_ONLY_SECRET"))
    options.security.clients.push_back({monitoring, vigil::ClientAccess::kReadOnly});
  auto opened = vigil::Node::Open(options);
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& node = **opened;

  // Here your service would serve its requests.
  const timespec period = {.tv_sec = 0, .tv_nsec = 500'000'000};
  while (sigtimedwait(&stop, nullptr, &period) != SIGTERM) {
    auto visits = node.Increment("visits");
    if (visits.ok()) {
      std::cout << "visit " << visits->value << " (master " << node.role().master << ")"
                << std::endl;
    } else {
      std::cerr << visits.status() << "\n";
    }
  }

  const absl::Status closed = node.Close();
  if (!closed.ok()) std::cerr << closed << "\n";
  return closed.ok() ? 0 : 1;
}
