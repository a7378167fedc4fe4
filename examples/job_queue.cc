// A job queue with two workers. A job stays in its worker's own list until it is
// done, so a worker that is restarted finds it there. In a group (see counter.cc)
// the producer and the workers can be on any nodes.
#include <vigil/vigil.h>

#include <future>
#include <iostream>
#include <string>

// Until no job has come for a second.
absl::Status Work(vigil::Node& node, const std::string& name) {
  const std::string mine = "active:" + name;
  // A node that has just started may not have its own last move yet.
  auto fresh = node.Read(vigil::Freshness::Linearizable(), [] {});
  if (!fresh.ok()) return fresh.status();
  for (;;) {
    auto job = node.List(mine).Get(0);
    if (!job.ok()) return job.status();
    if (job->has_value()) {
      std::cout << name + " resizes " + **job + "\n";
      if (auto done = node.List(mine).Remove(**job, {.count = 1}); !done.ok())
        return done.status();
    } else {
      auto taken =
          node.List("jobs").MoveFrontTo(mine, {.wait = absl::Seconds(1)});
      if (!taken.ok() || !taken->value) return taken.status();
    }
  }
}

absl::Status Run(vigil::Node& node) {
  auto queued = node.List("jobs").PushMany(vigil::ListEnd::kBack,
                                           {"a.png", "b.png", "c.png"},
                                           {.ack = vigil::Ack::kQuorum});
  if (!queued.ok()) return queued.status();
  auto ann = std::async(std::launch::async, [&] { return Work(node, "ann"); });
  const absl::Status bob = Work(node, "bob");
  return bob.ok() ? ann.get() : bob;
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
