// Four servers and a stranger, each with a real Placement. Their nodes are a model: a group is a
// master and a list of members, and does at once what the simulation of the library checks. Time
// passes between a decision and its effect, so decisions of different servers overlap.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <set>

#include "engine/base/random.h"
#include "vigil/server/placement/placement.h"

namespace vigil::redis::placement_simulation_test {
namespace {

using Step = Placement::Step;

struct Group {
  std::string lineage;
  std::string master;
  bool watched = false;  // all its nodes vote, and witnesses claim them
  std::set<std::string> members = {};
};

struct Server {
  std::string machine, address, replicaof;
  // On its disk.
  std::optional<Seat> seat;
  Group* group = nullptr;
  // In its process.
  std::optional<Placement> placement;
  std::string seed;
  Step step;  // decided, and not carried out yet

  bool serves() const { return placement && seat; }
  bool is_master() const {
    return serves() && group && group->master == seat->name;
  }
};

class World {
 public:
  static constexpr size_t kOurs = 4;

  World(uint64_t seed, bool watched) : random_(seed), watched_(watched) {
    for (size_t i = 0; i <= kOurs; ++i) {
      servers_[i].machine = servers_[i].address = std::to_string(i);
      servers_[i].replicaof = i % kOurs == 0 ? "" : "0";
    }
    StartAll();
    first_ = servers_[0].group;
    strangers_ = stranger().group;
  }

  void Run(uint64_t turns) {
    for (; turns > 0; --turns) {
      now_ = now_ + absl::Milliseconds(200);
      if (Server& server = servers_[random_.Uniform(kOurs + 1)];
          server.placement)
        Turn(server);
      ASSERT_TRUE(!strangers_ || stranger().group == strangers_)
          << "the stranger has lost its data";
    }
  }

  // One after the other, as a chart does.
  void StartAll() {
    for (Server& server : servers_) {
      Start(server);
      Run(random_.Uniform(40));
    }
    Run(300);
  }

  // Without `mistakes`, the group can heal by itself.
  void Disturb(bool mistakes) {
    Server& server = Any();
    const uint64_t fault = random_.Uniform(mistakes ? 9 : 4);
    if (fault < 2) {
      Start(server);
    } else if (fault < 5) {
      server.placement.reset();
      if (fault == 3 &&
          std::ranges::count(servers_, first_, &Server::group) > 1) {
        server.seat.reset();
        server.group = nullptr;
      } else if (fault == 4) {
        std::swap(server.address, stranger().address);
      }
    } else {
      Server& other = Any();
      Order(server, fault == 5 ? "" : other.address);
      if (fault == 6) Order(other, server.address);
    }
    Run(random_.Uniform(30));
  }

  // REPLICAOF NO ONE to one server and REPLICAOF to the others, in any order.
  void Operate() {
    // Witnesses would undo the choice of a server outside their group.
    const Server* chosen = &Any();
    while (watched_ && MasterOf(first_) && chosen->group != first_)
      chosen = &Any();
    const Server& master = *chosen;
    const uint64_t first = random_.Uniform(kOurs);
    for (size_t i = 0; i < kOurs; ++i) {
      Server& server = servers_[(first + i) % kOurs];
      while (!Order(server, &server == &master ? "" : master.address)) Run(1);
      Run(random_.Uniform(10));
    }
    Run(300);
    EXPECT_TRUE(watched_ || master.is_master());
  }

  void ExpectOneGroup(bool the_first) {
    const Group* const group = the_first ? first_ : servers_[0].group;
    ASSERT_NE(MasterOf(group), nullptr);
    for (size_t i = 0; i < kOurs; ++i) {
      EXPECT_EQ(servers_[i].group, group) << servers_[i].seat->Encode();
      EXPECT_FALSE(servers_[i].placement->pending()) << "server " << i;
    }
  }

 private:
  Server& Any() { return servers_[random_.Uniform(kOurs)]; }
  Server& stranger() { return servers_[kOurs]; }
  Server* Find(auto matches) {
    const auto it = std::ranges::find_if(servers_, [&](const Server& each) {
      return each.serves() && matches(each);
    });
    return it == servers_.end() ? nullptr : &*it;
  }
  Server* At(const std::string& address) {
    return Find([&](const Server& each) { return each.address == address; });
  }
  Server* MasterOf(const Group* group) {
    return Find([&](const Server& each) {
      return each.group == group && each.is_master();
    });
  }

  ServerFacts FactsOf(const Server& server) {
    ServerFacts facts{.name = server.seat->name,
                      .address = server.address,
                      .pending = server.placement->pending() ||
                                 server.step.kind == Step::kReplace};
    if (server.group == nullptr) return facts;
    facts.lineage = server.group->lineage;
    if (const Server* const master = MasterOf(server.group)) {
      facts.master = master->seat->name;
      facts.master_address = master->address;
    }
    for (const std::string& name : server.group->members) {
      const bool votes = server.group->watched || name == server.group->master;
      facts.members.push_back(
          {name, name.substr(2),
           votes ? MemberKind::kMember : MemberKind::kReadReplica});
    }
    return facts;
  }

  void Start(Server& server) {
    if (server.placement) return;
    Seat seat =
        server.seat.value_or(Seat{server.machine + "-" + server.address});
    seat.address = server.address;
    Placement::Settings settings{.replicaof = server.replicaof};
    if (has_hints_ && &server != &stranger())
      settings.hints = {"0", "1", "2", "3"};
    server.placement.emplace(seat, settings);
    server.step = {};
    if (server.seat) Open(server);
  }

  void Open(Server& server) {
    server.seat = server.placement->seat();
    server.seed = server.seat->seed();
    server.placement->OnOpened(now_);
  }

  bool Order(Server& server, const std::string& master) {
    if (!server.serves() || server.step.kind != Step::kStay) return false;
    server.placement->OnOrder(master, now_);
    return true;
  }

  void RunNode(Server& server) {
    const std::string& name = server.seat->name;
    if (!server.group && server.seed.empty())
      server.group = &groups_.emplace_back(
          Group{std::to_string(groups_.size()), name,
                watched_ && !first_ && &server != &stranger()});
    if (const Server* seed = At(server.seed);
        !server.group && seed && MasterOf(seed->group))
      server.group = seed->group;
    // Witnesses name the master to each node whose name they know.
    const Server* const claimer =
        watched_ && first_ && first_->members.contains(name) ? MasterOf(first_)
                                                             : nullptr;
    if (!server.group && claimer) server.group = first_;
    if (!server.group) return;
    server.group->members.insert(name);
    if (server.group->watched && !MasterOf(server.group))
      server.group->master = name;
    if (claimer && first_->lineage != server.group->lineage &&
        random_.Uniform(3) == 0)
      server.placement->OnClaim(claimer->address);
  }

  // The master to whose group `server`, a master, has decided to yield.
  const Server* YieldsTo(const Server* server) {
    if (!server || !server->is_master() || server->step.kind != Step::kReplace)
      return nullptr;
    const Server* const target = At(server->placement->seat().master);
    return target && target->group != server->group ? MasterOf(target->group)
                                                    : nullptr;
  }

  void Turn(Server& server) {
    const auto look = [&](const std::string& address) {
      const Server* const other = At(address);
      return other && other != &server ? std::optional(FactsOf(*other))
                                       : std::nullopt;
    };
    if (!server.seat) {
      server.placement->Begin(look);
      return Open(server);
    }
    if (server.step.kind != Step::kStay)
      return Execute(server, std::exchange(server.step, {}));
    RunNode(server);
    server.step = server.placement->Decide(FactsOf(server), look, now_);
    EXPECT_NE(YieldsTo(YieldsTo(&server)), &server)
        << "two servers yield to each other";
    if (server.step.kind != Step::kStay) return;
    if (files_are_writable_) {
      server.replicaof = server.placement->seat().master;
      server.placement->OnFileRewritten();
    }
    server.seat = server.placement->seat();
  }

  void Execute(Server& server, const Step& step) {
    const std::string name = server.seat->name;
    if (step.kind == Step::kHandOver) server.group->master = step.text;
    if (step.kind == Step::kTakeOver) server.group->master = name;
    if (step.kind == Step::kReplace) server.group = nullptr;
    if (step.kind == Step::kFork)
      server.group = &groups_.emplace_back(
          Group{server.group->lineage, name, false, {name}});
    if (step.kind >= Step::kReopen) Open(server);
  }

  Random random_;
  const bool watched_;
  const bool has_hints_ = watched_ && random_.Uniform(2) == 0;
  const bool files_are_writable_ = random_.Uniform(2) == 0;
  MonoTime now_;
  std::array<Server, kOurs + 1> servers_;
  std::deque<Group> groups_;
  Group* first_ = nullptr;
  Group* strangers_ = nullptr;
};

void Simulate(bool watched, bool mistakes) {
  static uint64_t seed = 0;  // so --gtest_repeat tries further ones
  for (int run = 0; run < 50 && !::testing::Test::HasFailure(); ++run) {
    SCOPED_TRACE("seed " + std::to_string(++seed));
    World world(seed, watched);
    for (int i = 0; i < 25; ++i) world.Disturb(mistakes);
    world.StartAll();
    if (mistakes) world.Operate();
    world.ExpectOneGroup(/*the_first=*/!mistakes);
  }
}

TEST(PlacementSimulation, AWatchedGroupHealsFromWipesAndRestarts) {
  Simulate(/*watched=*/true, /*mistakes=*/false);
}

TEST(PlacementSimulation, AnOperatorMendsStrayOrdersAndReusedAddresses) {
  for (const bool watched : {false, true}) Simulate(watched, /*mistakes=*/true);
}

}  // namespace
}  // namespace vigil::redis::placement_simulation_test
