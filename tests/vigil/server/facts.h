// Builds the ServerFacts of the tables of Placement. The server "a" has the address "a:1".
#ifndef VIGIL_TESTS_VIGIL_SERVER_FACTS_H_
#define VIGIL_TESTS_VIGIL_SERVER_FACTS_H_

#include <functional>
#include <initializer_list>
#include <string>

#include "vigil/server/placement/server_facts.h"

namespace vigil::redis::facts {

using Trait = std::function<void(ServerFacts&)>;

inline Trait Is(bool ServerFacts::*flag, bool value = true) {
  return [=](ServerFacts& server) { server.*flag = value; };
}
inline const Trait kStrict = Is(&ServerFacts::strict), kWitnessed = Is(&ServerFacts::witnessed),
                   kPending = Is(&ServerFacts::pending),
                   kNoWrites = Is(&ServerFacts::has_writes, false);

inline Trait From(Origin origin) {
  return [=](ServerFacts& server) { server.origin = origin; };
}
inline Trait Follows(const std::string& master) {
  return [=](ServerFacts& server) {
    server.master = master;
    server.master_address = master.empty() ? "" : master + ":1";
  };
}
inline const Trait kOrphan = Follows("");
// Each letter names a member.
inline Trait Members(const std::string& voters, const std::string& readers = "") {
  return [=](ServerFacts& server) {
    server.members.clear();
    for (const char letter : voters + readers) {
      const std::string name(1, letter);
      server.members.push_back({name, name + ":1", voters.find(letter) != voters.npos});
    }
    server.listed = server.Find(server.name) != nullptr;
    server.votes = server.listed && server.Find(server.name)->votes;
  };
}
inline const Trait kDetached = [](ServerFacts& server) { server.lineage += 100; };

// Without traits, the only server of the group that was founded at the time `group`, with writes.
// The group 0 is none.
inline ServerFacts Server(const std::string& name, uint64_t group,
                          std::initializer_list<Trait> traits = {}) {
  ServerFacts server;
  server.name = name;
  server.address = name + ":1";
  server.id = static_cast<uint64_t>(name[0]);
  server.lineage = server.founded_ms = group;
  if (group != 0) {
    server.has_writes = server.has_keys = true;
    Follows(name)(server);
    Members(name)(server);
  }
  for (const Trait& trait : traits) trait(server);
  return server;
}

}  // namespace vigil::redis::facts

#endif  // VIGIL_TESTS_VIGIL_SERVER_FACTS_H_
