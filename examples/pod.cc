// A service that embeds Vigil, as vigil/package/kubernetes/statefulset.yaml runs it. At
// SIGTERM it closes its node, so a master hands over before the process ends.
//
//   pod NAME LISTEN_ADDRESS MEMBER=ADDRESS...
//
// The members' secret is in VIGIL_SECRET, and the data are in ./NAME.
#include <signal.h>
#include <vigil/vigil.h>

#include <cstdlib>
#include <iostream>
#include <string>

int main(int argc, char** argv) {
  const char* secret = std::getenv("VIGIL_SECRET");
  if (argc < 4 || secret == nullptr) {
    std::cerr << "usage: VIGIL_SECRET=... pod NAME LISTEN MEMBER=ADDRESS...\n";
    return 2;
  }
  // Before any thread starts, so that only sigtimedwait receives the signal.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  vigil::Options options;
  options.group = "shop";
  options.node_id = argv[1];
  options.listen = argv[2];
  for (int i = 3; i < argc; ++i) {
    const std::string member = argv[i];
    const size_t equals = member.find('=');
    options.members.push_back(
        {member.substr(0, equals), member.substr(equals + 1)});
  }
  options.data_dir = options.node_id;
  options.security.secrets.push_back(secret);
  auto opened = vigil::Node::Open(options);
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& node = **opened;

  // Here your service would serve its requests.
  const timespec period = {.tv_sec = 0, .tv_nsec = 500'000'000};
  while (sigtimedwait(&stop, nullptr, &period) != SIGTERM) {
    auto visits = node.Increment("visits", 1, {.ack = vigil::Ack::kQuorum});
    if (visits.ok()) {
      std::cout << "visit " << visits->value << " (master "
                << node.role().master << ")" << std::endl;
    } else {
      std::cerr << visits.status() << "\n";
    }
  }

  const absl::Status closed = node.Close();
  if (!closed.ok()) std::cerr << closed << "\n";
  return closed.ok() ? 0 : 1;
}
