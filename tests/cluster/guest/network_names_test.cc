// Members that are known by name. Each scenario runs in a process of its own, with its own network,
// /etc/hosts and name server.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/fresh_process.h"
#include "tests/cluster/live_group.h"
#include "tests/support/fakes/test_authority.h"
#include "tests/support/process/sandbox.h"
#include "tests/support/process/unique_fd.h"
#include "tests/support/temp_dir.h"

namespace vigil::guest_network_names {
namespace {

using test::Eventually;
using test::LiveNode;
using testing::HasSubstr;

// --- The surroundings

process::UniqueFd Bind(int type, const char* ip, uint16_t port) {
  process::UniqueFd fd(socket(AF_INET, type | SOCK_CLOEXEC, 0));
  sockaddr_in name{};
  name.sin_family = AF_INET;
  name.sin_port = htons(port);
  name.sin_addr.s_addr = inet_addr(ip);
  EXPECT_EQ(bind(fd.get(), reinterpret_cast<sockaddr*>(&name), sizeof(name)), 0);
  return fd;
}

// Answers questions for IPv4 addresses (RFC 1035), each after `delay`.
class NameServer {
 public:
  using Zone = std::multimap<std::string, std::string>;

  explicit NameServer(Zone zone, absl::Duration delay = {})
      : zone_(std::move(zone)), delay_(delay), thread_([this] { Run(); }) {}
  ~NameServer() {
    ends_ = true;
    thread_.join();
  }

 private:
  struct Reply {
    absl::Time due;
    sockaddr to;
    std::string bytes;
  };

  void Run() {
    for (std::deque<Reply> replies; !ends_;) {
      if (pollfd in{fd_.get(), POLLIN, 0}; poll(&in, 1, 10) == 1) {
        char query[512];
        sockaddr from{};
        socklen_t size = sizeof(from);
        const auto bytes =
            static_cast<size_t>(recvfrom(fd_.get(), query, sizeof(query), 0, &from, &size));
        replies.push_back({absl::Now() + delay_, from, ReplyTo({query, bytes})});
      }
      while (!replies.empty() && replies[0].due <= absl::Now()) {
        const auto& [due, to, bytes] = replies[0];
        sendto(fd_.get(), bytes.data(), bytes.size(), 0, &to, sizeof(to));
        replies.pop_front();
      }
    }
  }

  std::string ReplyTo(const std::string& query) const {
    std::string name;
    size_t at = 12;
    for (size_t size; (size = static_cast<size_t>(query[at])) != 0; at += size + 1)
      name += query.substr(at + 1, size) + ".";
    std::string reply = query.substr(0, at + 5);
    reply[2] = '\x81';
    reply[3] = zone_.contains(name) ? '\x80' : '\x83';  // or: no such name
    for (const auto& [host, ip] : zone_) {
      if (host != name || query[at + 2] != 1) continue;
      ++reply[7];
      reply.append("\xc0\x0c\0\1\0\1\0\0\0\0\0\4", 12);
      const in_addr_t address = inet_addr(ip.c_str());
      reply.append(reinterpret_cast<const char*>(&address), sizeof(address));
    }
    return reply;
  }

  const Zone zone_;
  const absl::Duration delay_;
  const process::UniqueFd fd_ = Bind(SOCK_DGRAM, "127.0.0.53", 53);
  std::atomic<bool> ends_{false};
  std::thread thread_;
};

// Gives the loopback device the address fe80::1. False: there is no IPv6.
bool AddLinkLocalAddress() {
  struct {  // in6_ifreq, whose header cannot be included beside the others
    in6_addr address;
    uint32_t prefix_bits = 64;
    unsigned device = if_nametoindex("lo");
  } request{};
  inet_pton(AF_INET6, "fe80::1", &request.address);
  const process::UniqueFd fd(socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return fd.valid() && ioctl(fd.get(), SIOCSIFADDR, &request) == 0;
}

// A group whose members are called "a", "b", ...
class Site {
 public:
  // Replaces the system's files, where the machine allows that.
  absl::Status Enter() {
    if (absl::Status s = process::EnterSandbox(); !s.ok()) return s;
    if (Replace("hosts", "") && Replace("nsswitch.conf", "hosts: files dns\n") &&
        Replace("resolv.conf", "nameserver 127.0.0.53\nsearch test\n"))
      return absl::OkStatus();
    return absl::UnavailableError("the files of /etc cannot be replaced");
  }
  void SetHosts(const std::string& text) { Write("hosts", text); }

  void Plan(const std::vector<std::string>& addresses) {
    for (size_t i = 0; i < addresses.size(); ++i) {
      options.push_back(test::OptionsOf(std::vector<int>(addresses.size()), i, folder_.path()));
      for (size_t m = 0; m < addresses.size(); ++m) options[i].members[m].address = addresses[m];
    }
    nodes.resize(addresses.size());
  }
  void Open(size_t i) {
    nodes[i] = std::make_unique<LiveNode>(options[i]);
    if (nodes[i]->status().ok()) return;
    std::cerr << nodes[i]->status() << "\n";
    _exit(1);
  }
  void OpenAll() {
    for (size_t i = 0; i < nodes.size(); ++i) Open(i);
  }

  // Waits until a quorum write on each open node has reached that node.
  bool AllWrite() {
    const std::string key = absl::StrCat(++writes_);
    for (const auto& node : nodes) {
      const auto writes = [&] {
        return (*node)->Set(key, "v", {.ack = Ack::kQuorum}).ok() &&
               (*node)->Exists(key).value_or(false);
      };
      if (node == nullptr || Eventually(writes)) continue;
      ADD_FAILURE() << (*node)->status().unavailable_reason << "\n" << node->LogText();
      return false;
    }
    return true;
  }
  // Waits until node `i` says that `peer` is down for this reason.
  bool SeesDown(size_t i, const std::string& peer, const std::string& why) {
    return Eventually([&] {
      for (const PeerStatus& each : (*nodes[i])->status().peers) {
        if (each.name == peer) return absl::StrContains(each.down_reason, why);
      }
      return false;
    });
  }

 private:
  const TempDir folder_;

 public:
  std::vector<Options> options;
  std::vector<std::unique_ptr<LiveNode>> nodes;

 private:
  std::string Write(const std::string& name, const std::string& text) {
    const std::string file = folder_.path() + "/" + name;
    std::ofstream(file) << text;
    return file;
  }
  bool Replace(const std::string& name, const std::string& text) {
    return mount(Write(name, text).c_str(), ("/etc/" + name).c_str(), nullptr, MS_BIND, nullptr) ==
           0;
  }

  int writes_ = 0;
};

int ExitStatusOf(const std::function<void(Site&)>& scenario) {
  Site site;
  if (const absl::Status entered = site.Enter(); !entered.ok()) {
    std::cerr << entered.message();
    return test::kSkippedStatus;  // not by exiting: the site removes its folder
  }
  scenario(site);
  return test::PrintFailures();
}

void InASite(const std::function<void(Site&)>& scenario) {
  test::ExpectExitsCleanly([&] { _exit(ExitStatusOf(scenario)); });
}

const std::vector<std::string> kByName = {"a.test:7001", "b.test:7001", "c.test:7001"};
constexpr char kHosts[] = "127.0.0.1 a.test\n127.0.0.2 b.test\n127.0.0.3 c.test\n";

// --- The scenarios

TEST(NetworkNames, MembersThatSwapTheirIpAddressesAreFoundAgain) {
  InASite([](Site& site) {
    site.SetHosts(kHosts);
    site.Plan(kByName);
    site.OpenAll();
    ASSERT_TRUE(site.AllWrite());
    site.nodes[1].reset();
    site.nodes[2].reset();
    site.options[1].listen = "127.0.0.3:7001";
    site.options[2].listen = "127.0.0.2:7001";
    site.Open(1);
    site.Open(2);
    ASSERT_TRUE(site.SeesDown(0, "b", "means to reach 'b', and this is 'c'"));
    ASSERT_TRUE(site.SeesDown(1, "c", "means to reach 'c', and this is 'b'"));
    site.SetHosts("127.0.0.1 a.test\n127.0.0.3 b.test\n127.0.0.2 c.test\n");
    const absl::Time dns_followed = absl::Now();
    site.nodes[0].reset();  // only b and c together can go on
    EXPECT_TRUE(site.AllWrite());
    EXPECT_LT(absl::Now() - dns_followed, absl::Seconds(15));
  });
}

TEST(NetworkNames, OneNameFindsMembersThatAllHaveNewAddresses) {
  InASite([](Site& site) {
    site.Plan({"127.0.0.1:7001", "127.0.0.2:7001", "127.0.0.3:7001"});
    site.OpenAll();
    ASSERT_TRUE(site.AllWrite());
    NameServer::Zone zone;
    for (size_t i = 0; i < 3; ++i) {
      site.nodes[i].reset();
      // One of them gets the address that another had.
      const std::string ip = absl::StrCat("127.0.0.", 3 + i);
      zone.emplace("peers.test.", ip);
      Options& options = site.options[i];
      options.members = {{options.node_id, ip + ":7001"}};
      options.join = {"peers.test:7001"};
      options.autopilot.emplace();
      options.security.secrets = {"the secret of the members"};
    }
    const NameServer dns(zone);
    site.OpenAll();
    ASSERT_TRUE(site.AllWrite());
    EXPECT_TRUE((*site.nodes[0])->Get("1").ok());
  });
}

// Closes the master. The others go on, and say what is wrong with DNS.
void FailOverWithoutDns(Site& site) {
  const int found = test::AwaitMaster(site.nodes);
  ASSERT_GE(found, 0);
  const auto master = static_cast<size_t>(found);
  site.nodes[master].reset();
  EXPECT_TRUE(site.AllWrite());
  EXPECT_TRUE(site.SeesDown((master + 1) % 3, site.options[master].node_id,
                            "is its last known address, and DNS"));
}

TEST(NetworkNames, AFailoverNeedsNoDns) {
  InASite([](Site& site) {
    site.SetHosts(kHosts);
    site.Plan(kByName);
    site.OpenAll();
    ASSERT_TRUE(site.AllWrite());
    ASSERT_TRUE(Eventually([&] {
      for (const auto& node : site.nodes) {
        for (const PeerStatus& peer : (*node)->status().peers) {
          if (peer.last_seen > (*node)->status().server.uptime / 2) return false;
        }
      }
      return true;
    })) << "each has heard of all others";
    const NameServer silent({}, absl::Hours(1));
    site.SetHosts("");
    FailOverWithoutDns(site);
  });
}

TEST(NetworkNamesSlow, AGroupWorksThoughDnsTakesFourSeconds) {
  InASite([](Site& site) {
    const NameServer dns(
        {{"a.test.", "127.0.0.1"}, {"b.test.", "127.0.0.2"}, {"c.test.", "127.0.0.3"}},
        absl::Seconds(4));
    site.Plan(kByName);
    site.OpenAll();
    ASSERT_TRUE(site.AllWrite());
    FailOverWithoutDns(site);
  });
}

TEST(NetworkNames, ANodeSaysWhereItListensAndWhyEachPeerIsDown) {
  InASite([](Site& site) {
    const NameServer dns({});
    site.SetHosts("127.0.1.1 a.test\n127.0.0.2 b.test\n");
    site.Plan(kByName);
    site.Open(0);
    LiveNode& a = *site.nodes[0];
    EXPECT_TRUE(a.AwaitLog("listening on 127.0.1.1:7001, which is loopback"));
    EXPECT_TRUE(site.SeesDown(0, "b", "Connection refused"));
    EXPECT_TRUE(site.SeesDown(0, "c", "DNS gives no address for 'c.test'"));
    EXPECT_TRUE(a.AwaitLog("+sdown replica c c.test 7001 (DNS"));
    EXPECT_THAT(a->status().unavailable_reason, HasSubstr("c is down (DNS"));
  });
}

TEST(NetworkNames, AddressesThatCurlAcceptsWorkWithTlsAndBypassProxies) {
  InASite([](Site& site) {
    for (const char* proxy : {"http_proxy", "https_proxy", "grpc_proxy"})
      setenv(proxy, "http://127.0.0.1:1", 1);
    const NameServer dns({{"b.test.", "127.0.0.1"},
                          {"dns.test.", "127.0.0.1"},
                          {"e.test.", "127.0.0.1"},  // silent
                          {"e.test.", "127.0.0.2"},  // refuses
                          {"e.test.", "127.9.0.1"}});
    const process::UniqueFd silent = Bind(SOCK_STREAM, "127.0.0.1", 7005);
    ASSERT_EQ(listen(silent.get(), 64), 0);
    site.SetHosts("127.0.0.1 a.test\n");
    // "dns" is found by the search domain, and is a scheme to gRPC.
    std::vector<std::string> addresses = {"A.Test:7001", "b.test.:7002", "dns:7003",
                                          "d.localhost:7004", "e.test:7005"};
    std::vector<std::string> names = {"DNS:a.test", "DNS:b.test", "DNS:dns", "DNS:d.localhost",
                                      "DNS:e.test"};
    if (AddLinkLocalAddress()) {
      addresses.insert(addresses.end(), {"[::1]:7006", "[fe80::1%lo]:7007"});
      names.insert(names.end(), {"IP:::1", "IP:fe80::1"});
    }
    site.Plan(addresses);
    site.options[4].listen = "127.9.0.1:7005";
    const test::TestAuthority authority;
    for (size_t i = 0; i < names.size(); ++i) {
      const auto issued = authority.Issue("node", {.for_whom = names[i]});
      site.options[i].data_dir.clear();
      site.options[i].security.tls = {.certificate_pem = issued.certificate,
                                      .key_pem = issued.key,
                                      .ca_pem = authority.certificate()};
    }
    site.OpenAll();
    EXPECT_TRUE(site.AllWrite());  // a group begins with all its members
  });
}

}  // namespace
}  // namespace vigil::guest_network_names
