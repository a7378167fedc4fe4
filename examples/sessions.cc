// Typed sessions that end after half an hour without use.
#include <vigil/vigil.h>

#include <iostream>
#include <optional>
#include <sstream>
#include <string>

struct Session {
  std::string user;
  int visits = 0;
};

// A Protocol Buffers message would need no codec.
struct SessionCodec {
  static std::string Encode(const Session& session) {
    return session.user + " " + std::to_string(session.visits);
  }
  static std::optional<Session> Decode(std::string_view bytes) {
    Session session;
    std::istringstream in{std::string(bytes)};
    if (in >> session.user >> session.visits) return session;
    return std::nullopt;
  }
};

absl::Status Run(vigil::Store& store) {
  vigil::Table<Session, SessionCodec> sessions(
      store, "session:", {.ttl = absl::Minutes(30), .sliding = true});
  if (auto set = sessions.Set("f3a9", {"ann"}); !set.ok()) return set.status();
  auto session = sessions.Modify("f3a9", [](Session& s) { ++s.visits; });
  if (!session.ok()) return session.status();
  std::cout << session->user << ", visit " << session->visits << "\n";
  return absl::OkStatus();
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
