// Tests of a node on somebody else's disk: a small volume, one that others fill, and a process
// without a free descriptor. Each runs in a process of its own.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/fresh_process.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/live_node.h"
#include "tests/support/process/unique_fd.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/hooks.h"
#include "vigil/vigil.h"

namespace vigil::guest_disk {
namespace {

using test::Eventually;
using test::LiveNode;
using Nodes = std::vector<std::unique_ptr<LiveNode>>;

constexpr uint64_t kMiB = 1 << 20;

// GoogleTest's assertions say nothing in the child of a death test.
void Require(bool holds, const std::string& what) {
  if (holds) return;
  std::cerr << "failed: " << what << "\n";
  std::_Exit(1);
}
void Require(const absl::Status& s) { Require(s.ok(), s.ToString()); }

// Runs `scenario` in a sandbox. It gets a folder that ends with it.
void InSandbox(const std::function<void(const std::string&)>& scenario) {
  test::ExpectExitsCleanly([&] {
    const std::string folder = TempDir::FastParent();
    test::EnterSandboxOrSkip();
    if (mount("tmpfs", folder.c_str(), "tmpfs", 0, "size=4g") != 0)
      test::ExitAsSkipped("a tmpfs cannot be mounted");
    scenario(folder);
    std::_Exit(0);
  });
}

void MountVolume(const std::string& dir, uint64_t mib) {
  mkdir(dir.c_str(), 0755);
  const std::string size = absl::StrCat("size=", mib, "m");
  Require(mount("tmpfs", dir.c_str(), "tmpfs", 0, size.c_str()) == 0, dir);
}

// Returns the file that takes all free space of the volume.
std::string FillVolume(const std::string& dir) {
  const std::string path = dir + "/ballast";
  const process::UniqueFd file(open(path.c_str(), O_WRONLY | O_CREAT, 0600));
  const std::string block(64 << 10, 'b');
  while (write(file.get(), block.data(), block.size()) > 0) continue;
  return path;
}

uint64_t BytesOn(const std::string& volume) {
  const std::filesystem::space_info space = std::filesystem::space(volume);
  return space.capacity - space.free;
}

Nodes OpenAll(const std::vector<Options>& group) {
  Nodes nodes;
  for (const Options& options : group) {
    nodes.push_back(std::make_unique<LiveNode>(options));
    Require(nodes.back()->status());
  }
  Require(test::AwaitMaster(nodes) >= 0, "a first master");
  return nodes;
}

// Sets values of 1 KiB, in turn for `keys` keys. Returns the most that `volume` held meanwhile.
uint64_t Overwrite(Node& node, uint64_t keys, uint64_t mib, const std::string& volume) {
  const std::string value(1024, 'v');
  uint64_t peak = 0;
  for (uint64_t i = 0; i < mib * 1024; ++i) {
    Require(node.Set(absl::StrCat("k", i % keys), value, {.timeout = absl::Seconds(30)}).status());
    if (i % 256 == 0) peak = std::max(peak, BytesOn(volume));
  }
  return peak;
}

// Sets new keys until a write is refused. Returns how many were not.
uint64_t WriteUntilRefused(Node& node, const std::string& because,
                           Duration timeout = absl::Milliseconds(20)) {
  const std::string value(16 << 10, 'v');
  for (uint64_t keys = 0;;) {
    const absl::Status s =
        node.Set(absl::StrCat("new", keys), value, {.ack = Ack::kMemory, .timeout = timeout})
            .status();
    if (s.ok()) {
      ++keys;
      continue;
    }
    Require(absl::IsResourceExhausted(s), s.ToString());
    if (absl::StrContains(s.message(), because)) return keys;
  }
}

void RequireWritable(Node& node, const Ack& ack) {
  absl::Status last;
  const bool resumed =
      Eventually([&] { return (last = node.Set("k", "v", {.ack = ack}).status()).ok(); });
  Require(resumed, "writes resume; the last one: " + last.ToString());
  Require(Eventually([&] { return node.status().health.ok(); }), "health");
}

void StaysWithinTheBound(uint64_t keys, uint64_t mib) {
  InSandbox([&](const std::string& folder) {
    std::vector<Options> group = test::OptionsOfGroup(1, folder);
    group[0].log_disk_bytes = kMiB;
    const Nodes nodes = OpenAll(group);
    const uint64_t peak = Overwrite(**nodes[0], keys, mib, folder);
    std::cout << "at most " << peak / kMiB << " MiB on disk" << std::endl;
    Require(peak <= 7 * keys * (1024 + 32) / 2 + kMiB + 128 * kMiB, "the bound");
  });
}

void NeverFills(uint64_t volume_mib, uint64_t mib, uint64_t keys = 1000) {
  InSandbox([&](const std::string& folder) {
    const std::vector<Options> group = test::OptionsOfGroup(1, folder);
    const std::string& volume = group[0].data_dir;
    MountVolume(volume, volume_mib);
    const uint64_t peak = Overwrite(**OpenAll(group)[0], keys, mib, volume);
    std::cout << "at most " << peak / kMiB << " MiB on disk" << std::endl;
    Require(peak < volume_mib * kMiB * (keys == 1000 ? 6 : 7) / 8, "room to spare");
    Require((*OpenAll(group)[0])->KeyCount().value() == keys, "all keys");
  });
}

TEST(GuestDisk, UseIsBoundedAtAnyRateOfWrites) { StaysWithinTheBound(1000, 160); }
TEST(GuestDiskSlow, UseIsBoundedWithFewData) { StaysWithinTheBound(1000, 2000); }
TEST(GuestDiskSlow, UseIsBoundedWithMoreData) { StaysWithinTheBound(70'000, 1000); }
TEST(GuestDiskSlow, UseIsBoundedWithMuchData) { StaysWithinTheBound(300'000, 1500); }
TEST(GuestDisk, DefaultOptionsFitASmallVolume) { NeverFills(64, 80); }
TEST(GuestDisk, ACacheOfAFifthOfItsVolumeIsRewrittenAgainAndAgain) { NeverFills(64, 100, 13'000); }
TEST(GuestDiskSlow, ACacheOf100MBOnAVolumeOf512MBCanBeRewrittenRepeatedly) {
  NeverFills(488, 3000, 100'000);
}
TEST(GuestDiskSlow, DefaultOptionsFitAVolumeOf256MiB) { NeverFills(256, 2000); }

TEST(GuestDisk, ANodeWhoseDataFillTheVolumeOpensAndIsRelievedByDeletions) {
  InSandbox([](const std::string& folder) {
    const std::vector<Options> group = test::OptionsOfGroup(1, folder);
    const std::string& volume = group[0].data_dir;
    MountVolume(volume, 32);
    // Before the data fill the volume, writes may have to wait until the node has dropped old files
    // and looked again, which it does four times a second.
    const uint64_t keys = WriteUntilRefused(**OpenAll(group)[0], "is full", absl::Seconds(1));
    Require(keys * (16 << 10) > 32 * kMiB / 3, absl::StrCat("only ", keys, " keys"));
    const Nodes nodes = OpenAll(group);
    Node& node = **nodes[0];
    Require(node.KeyCount().value() == keys, "all keys");
    WriteUntilRefused(node, "is full");
    for (uint64_t i = 0; i < keys / 4; ++i) Require(node.Delete(absl::StrCat("new", i)).status());
    RequireWritable(node, Ack::kDisk);
    WriteUntilRefused(node, "is full");
    Require(node.FlushAll().status());
    RequireWritable(node, Ack::kDisk);
  });
}

TEST(GuestDiskSlow, SpaceComesBackAfterFlushAll) {
  InSandbox([](const std::string& folder) {
    std::vector<Options> group = test::OptionsOfGroup(1, folder);
    group[0].log_disk_bytes = kMiB;
    group[0].checkpoint_period = absl::Milliseconds(100);
    const std::string& volume = group[0].data_dir;
    MountVolume(volume, 64);
    const Nodes nodes = OpenAll(group);
    Overwrite(**nodes[0], 22 << 10, 22, volume);
    Require(Hooks(**nodes[0]).PersistLog());
    Require(BytesOn(volume) > 20 * kMiB, "data");
    Require((*nodes[0])->FlushAll().status());
    Require(Eventually([&] { return BytesOn(volume) < 10 * kMiB; }), "space");
  });
}

TEST(GuestDisk, WritesResumeWhenSomebodyElseFreesTheDisk) {
  InSandbox([](const std::string& folder) {
    const std::vector<Options> group = test::OptionsOfGroup(1, folder);
    MountVolume(group[0].data_dir, 32);
    Nodes nodes = OpenAll(group);
    const std::string ballast = FillVolume(group[0].data_dir);
    const uint64_t keys = WriteUntilRefused(**nodes[0], "takes no writes");
    Require(absl::IsResourceExhausted((*nodes[0])->status().health), "health");
    unlink(ballast.c_str());
    RequireWritable(**nodes[0], Ack::kDisk);
    Require(nodes[0]->AwaitLog("takes writes again"), nodes[0]->LogText());
    nodes.clear();
    Require((*OpenAll(group)[0])->KeyCount().value() == keys + 1, "all keys");
  });
}

TEST(GuestDisk, ANodeOpensOnAVolumeThatSomebodyElseHasFilled) {
  InSandbox([](const std::string& folder) {
    const std::string volume = folder + "/volume";
    MountVolume(volume, 128);
    const Options options{.data_dir = volume + "/data"};
    Overwrite(*Node::Open(options).value(), 2048, 2, volume);
    std::string filler;
    for (int start = 0; start < 2; ++start) {
      filler = FillVolume(volume);
      const auto node = Node::Open(options);
      Require(node.status());
      Require((*node)->KeyCount().value() == 2048, "all keys");
    }
    const auto node = Node::Open(options).value();
    unlink(filler.c_str());
    RequireWritable(*node, Ack::kDisk);
  });
}

// The Redis port calls it on the thread that serves all clients.
TEST(GuestDisk, PersistLogDoesNotWaitForSpace) {
  InSandbox([](const std::string& folder) {
    const std::string volume = folder + "/volume";
    MountVolume(volume, 32);
    const auto node = Node::Open({.data_dir = volume, .checkpoint_period = absl::Hours(1)}).value();
    const std::string ballast = FillVolume(volume);
    Require(node->Set("k", std::string(kMiB, 'v'), {.ack = Ack::kMemory}).status());
    Require(absl::IsResourceExhausted(Hooks(*node).PersistLog()), "an error");
    Require(absl::IsResourceExhausted(node->admin().Backup(folder + "/backup")),
            "a backup does not wait either");
    unlink(ballast.c_str());
    RequireWritable(*node, Ack::kDisk);
    Require(Hooks(*node).PersistLog());
  });
}

TEST(GuestDisk, ABackupThatWouldFillTheVolumeIsRefused) {
  InSandbox([](const std::string& folder) {
    const std::string volume = folder + "/volume";
    MountVolume(volume, 32);
    const auto node = Node::Open({.data_dir = volume + "/data"}).value();
    const auto rewrite_keys = [&] {
      for (int i = 0; i < 256; ++i)
        Require(node->Set(absl::StrCat(i), std::string(16 << 10, 'v')).status());
      Require(node->admin().Checkpoint());
    };
    absl::Status made;
    int attempts = 0;
    while (made.ok()) {
      rewrite_keys();
      made = node->admin().Backup(absl::StrCat(volume, "/backup", ++attempts));
    }
    Require(attempts > 2 && absl::StrContains(made.message(), "would fill"), made.ToString());
    rewrite_keys();
    Require(node->admin().Backup(folder + "/elsewhere"));
  });
}

// It has not run out of blocks, only of its reserve.
TEST(GuestDisk, AMasterWhoseVolumeIsLowIsReplacedAndReturns) {
  InSandbox([](const std::string& folder) {
    std::vector<Options> group = test::OptionsOfGroup(3, folder);
    for (Options& options : group) {
      options.checkpoint_period = absl::Milliseconds(100);
      MountVolume(options.data_dir, 32);
    }
    group[0].priority = 1;  // it would be elected again, if its disk did not count
    Nodes nodes = OpenAll(group);
    const auto old = static_cast<size_t>(test::AwaitMaster(nodes));
    Node& other = **nodes[(old + 1) % 3];
    RequireWritable(other, Ack::kQuorumDurable);
    const std::string ballast = group[old].data_dir + "/ballast";
    const process::UniqueFd file(open(ballast.c_str(), O_WRONLY | O_CREAT, 0600));
    Require(posix_fallocate(file.get(), 0, 29 * kMiB) == 0, "ballast");
    Require(nodes[old]->AwaitRole(NodeRole::kReplica), nodes[old]->LogText());
    RequireWritable(other, Ack::kQuorum);
    Require(ftruncate(file.get(), 0) == 0, "room");
    RequireWritable(**nodes[old], Ack::Replicas(2));
  });
}

TEST(GuestDisk, AFullSyncThatDoesNotFitReleasesItsSpaceAndIsRepeated) {
  InSandbox([](const std::string& folder) {
    constexpr uint64_t kKeys = 80 << 10;
    const auto master = Node::Open({.group = "g",
                                    .node_id = "a",
                                    .members = {{"a", "127.0.0.1:0"}},
                                    .log_memory_bytes = kMiB})
                            .value();
    Overwrite(*master, kKeys, kKeys >> 10, folder);
    const std::string volume = folder + "/volume";
    MountVolume(volume, 64);
    std::atomic<bool> full{false};
    const auto joiner = Node::Open({.group = "g",
                                    .node_id = "b",
                                    .members = {{"b", "127.0.0.1:0"}},
                                    .join = {master->status().server.address},
                                    .data_dir = volume,
                                    .logger =
                                        [&](LogSeverity, std::string_view line) {
                                          if (line.find("is full") != line.npos) full = true;
                                        }})
                            .value();
    Require(Eventually([&] { return full && BytesOn(volume) < 32 * kMiB; }),
            "it says so, and gives up");
    Require(mount("", volume.c_str(), "", MS_REMOUNT, "size=512m") == 0, "room");
    Require(Eventually([&] { return joiner->KeyCount().value_or(0) == kKeys; }), "all keys");
  });
}

// The application has no descriptor left until a node has noticed.
void OutlastsALackOfDescriptors(int members, absl::Duration at_least) {
  InSandbox([&](const std::string& folder) {
    const std::vector<Options> group = test::OptionsOfGroup(members, folder);
    Nodes nodes = OpenAll(group);
    Node& node = **nodes[static_cast<size_t>(test::AwaitMaster(nodes))];
    RequireWritable(node, members == 1 ? Ack::kDisk : Ack::Replicas(2));
    const rlimit few{512, 512};
    Require(setrlimit(RLIMIT_NOFILE, &few) == 0, "a limit");
    std::vector<process::UniqueFd> hoard;
    const absl::Time end = absl::Now() + at_least;
    const std::string value(64 << 10, 'v');
    std::vector<std::string> kept;
    const auto lacks_one = [](const auto& live) {
      return absl::IsResourceExhausted((*live)->status().health);
    };
    bool noticed = false;
    for (int i = 0; absl::Now() < end || !noticed; ++i) {
      for (int fd; (fd = dup(0)) >= 0;) hoard.emplace_back(fd);
      const std::string key = absl::StrCat("new", i);
      const SetOptions how{.ack = Ack::kQuorum, .timeout = absl::Milliseconds(100)};
      const absl::Status s = node.Set(key, value, how).status();
      Require(!absl::IsInternal(s), s.ToString());
      if (absl::Now() > end + absl::Minutes(1)) {
        for (const auto& live : nodes) std::cerr << live->LogText();
        Require(false, "a node notices; the last write: " + s.ToString());
      }
      if (s.ok()) kept.push_back(key);
      noticed = noticed || std::ranges::any_of(nodes, lacks_one);
    }
    hoard.clear();
    for (const auto& live : nodes) RequireWritable(**live, Ack::kQuorumDurable);
    RequireWritable(node, members == 1 ? Ack::kDisk : Ack::Replicas(2));
    nodes.clear();
    for (const auto& live : OpenAll(group)) {
      for (const std::string& key : kept) Require((*live)->Exists(key).value(), key);
    }
  });
}

TEST(GuestDescriptors, ANodeResumesWhenDescriptorsAreAvailableAgain) {
  OutlastsALackOfDescriptors(1, absl::ZeroDuration());
}
TEST(GuestDescriptors, AGroupResumesWhenDescriptorsAreAvailableAgain) {
  OutlastsALackOfDescriptors(3, absl::Seconds(1));
}
TEST(GuestDescriptors, ANodeClosedDuringAShortageWaitsAndLosesNothing) {
  InSandbox([](const std::string& folder) {
    const Options options{.data_dir = folder + "/data"};
    std::unique_ptr<Node> node = Node::Open(options).value();
    const rlimit few{256, 256};
    Require(setrlimit(RLIMIT_NOFILE, &few) == 0, "setrlimit");
    std::vector<process::UniqueFd> hoard;
    for (int fd; (fd = dup(0)) >= 0;) hoard.emplace_back(fd);
    const uint64_t keys = WriteUntilRefused(*node, "takes no writes");
    std::thread relief([&] {
      absl::SleepFor(absl::Milliseconds(300));  // the rest of the shortage
      hoard.clear();
    });
    node.reset();
    relief.join();
    Require(Node::Open(options).value()->KeyCount().value() == keys, "all keys");
  });
}
TEST(GuestDescriptors, PersistLogDoesNotWaitForADescriptor) {
  InSandbox([](const std::string& folder) {
    const auto node = Node::Open({.data_dir = folder + "/data"}).value();
    const rlimit few{256, 256};
    Require(setrlimit(RLIMIT_NOFILE, &few) == 0, "setrlimit");
    std::vector<process::UniqueFd> hoard;
    absl::Status status;
    while (status.ok()) {
      for (int fd; (fd = dup(0)) >= 0;) hoard.emplace_back(fd);
      status = node->Set("k", std::string(16 << 10, 'v'), {.ack = Ack::kMemory}).status();
      if (status.ok()) status = Hooks(*node).PersistLog();
    }
    Require(absl::IsResourceExhausted(status), status.ToString());
    hoard.clear();
    RequireWritable(*node, Ack::kDisk);
  });
}
TEST(GuestDescriptorsSlow, AGroupResumesAfterAShortageLongEnoughToMarkItsMasterDown) {
  OutlastsALackOfDescriptors(3, absl::Seconds(10));
}

TEST(GuestDescriptors, NeitherDescriptorsNorFilesAccumulate) {
  InSandbox([](const std::string& folder) {
    const auto entries = [](const std::string& dir) {
      return std::distance(std::filesystem::directory_iterator(dir), {});
    };
    const std::vector<Options> group = test::OptionsOfGroup(1, folder);
    const Nodes nodes = OpenAll(group);
    const auto before = entries("/proc/self/fd");
    const uint64_t peak = Overwrite(**nodes[0], 1000, 2500, folder);
    const auto descriptors = entries("/proc/self/fd") - before;
    const auto files = entries(group[0].data_dir);
    std::cout << peak / kMiB << " MiB, " << files << " files, " << descriptors
              << " more descriptors" << std::endl;
    Require(peak <= (4 + 1024 + 128) * kMiB, "the bound");
    Require(descriptors <= 70 && files <= 400, "no pile");
  });
}

}  // namespace
}  // namespace vigil::guest_disk
