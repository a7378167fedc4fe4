// A job queue with two workers. If a worker dies, another gets its job. In a group
// (see counter.cc) the producer and the workers can be on any nodes or clients.
#include <vigil/node.h>
#include <vigil/recipes/queue.h>

#include <future>
#include <iostream>
#include <string>

// Until no job has come for a second.
absl::Status Work(const vigil::Queue& queue, const std::string& name) {
  for (;;) {
    auto job = queue.Pop(absl::Seconds(1));
    if (absl::IsNotFound(job.status())) return absl::OkStatus();
    if (!job.ok()) return job.status();
    std::cout << name + " resizes " + job->data + "\n";
    if (absl::Status done = queue.Done(*job); !done.ok()) return done;
  }
}

absl::Status Run(vigil::Store& store) {
  auto queue = vigil::Queue::Open(store, "thumbnails");
  if (!queue.ok()) return queue.status();
  for (const char* image : {"a.png", "b.png", "c.png"}) {
    if (absl::Status pushed = queue->Push(image); !pushed.ok()) return pushed;
  }
  auto ann = std::async(std::launch::async, Work, *queue, "ann");
  const absl::Status bob = Work(*queue, "bob");
  return bob.ok() ? ann.get() : bob;
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
