// A job queue with two workers. If a worker dies, another gets its job. In a group (see counter.cc)
// the producer and the workers can be on any nodes or clients.
#include <vigil/vigil.h>

#include <iostream>
#include <latch>
#include <string>
#include <thread>

absl::Status Run(vigil::Store& store) {
  const vigil::Queue queue(store, "thumbnails");
  for (const char* image : {"a.png", "b.png", "c.png"}) {
    if (auto pushed = queue.Push(image); !pushed.ok()) return pushed.status();
  }
  std::latch resized(3);
  const auto work = [&](const std::stop_token& stop, const std::string& name) {
    const auto resize = [&](const vigil::Job& job) {
      std::cout << name + " resizes " + job.data + "\n";
      resized.count_down();
      return absl::OkStatus();  // after an error the job would be retried
    };
    queue.Work(resize, stop).IgnoreError();
  };
  const std::jthread ann(work, "ann"), bob(work, "bob");
  resized.wait();
  return absl::OkStatus();  // stops both workers
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
