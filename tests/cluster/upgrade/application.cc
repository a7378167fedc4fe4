// An application with a queue and a lock, for rolling_upgrade_test.py. It compiles against this
// version and against the previous release. SIGTERM closes it.
//
//   upgrade_application INDEX PORT PORT PORT
//
// Its data are in ./data. It prints a line for each thing that was acknowledged:
//
//   pushed ID             a job is in the queue
//   handled ID            a worker has run it
//   counted TOKEN VALUE   the holder of the lock has raised the counter to VALUE
#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "vigil/vigil.h"

namespace {

using namespace std::chrono_literals;

// One call, so that the lines of threads do not mix, and a kill loses none.
void Print(const auto&... words) {
  std::fputs(absl::StrCat(words..., "\n").c_str(), stdout);
  std::fflush(stdout);
}

void Produce(const vigil::Queue& queue, std::stop_token stop) {
  for (int i = 0; !stop.stop_requested(); ++i) {
    const std::string id = absl::StrCat(::getpid(), "-", i);
    // Delays, priorities and retries, so that jobs are stored in each stage.
    const vigil::PushOptions options{
        .id = id, .delay = absl::Milliseconds(i % 4 * 100), .priority = i % 3};
    if (queue.Push(id, options).ok()) Print("pushed ", id);
    std::this_thread::sleep_for(30ms);
  }
}

void Consume(const vigil::Queue& queue, std::stop_token stop) {
  const auto handle = [](const vigil::Job& job) {
    if (job.id.ends_with('7') && job.attempt == 1)
      return absl::UnavailableError("the first attempt fails");
    Print("handled ", job.data);
    return absl::OkStatus();
  };
  if (const absl::Status ended = queue.Work(handle, stop);
      !stop.stop_requested())
    Print("error ", ended.ToString());
}

// Without the lock, two holders would write the same value.
void Count(vigil::Node& node, std::stop_token stop) {
  const vigil::Lock lock(node, "counter", {.ttl = absl::Seconds(2)});
  for (; !stop.stop_requested(); std::this_thread::sleep_for(10ms)) {
    const auto guard = lock.Acquire(absl::Seconds(1), stop);
    if (!guard.ok()) continue;
    int value = 1;
    const auto read = [&] {
      const auto stored = node.Get("counter");
      value = stored.ok() ? std::stoi(stored->data) + 1 : 1;
    };
    if (node.Read(vigil::Freshness::Linearizable(), read).ok() &&
        node.Write(guard->Fenced().Set("counter", absl::StrCat(value))).ok())
      Print("counted ", guard->token(), " ", value);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &end, nullptr);

  vigil::Options options;
  options.group = "shop";
  options.node_id = absl::StrCat("n", argv[1]);
  for (int i = 0; i < 3; ++i) {
    options.members.push_back(
        {absl::StrCat("n", i), absl::StrCat("127.0.0.1:", argv[2 + i])});
  }
  options.data_dir = "data";
  const auto node = vigil::Node::Open(options);
  if (!node.ok()) {
    Print("refused ", node.status().ToString());
    return 1;
  }
  const vigil::Queue queue(**node, "jobs",
                           {.lease = absl::Seconds(2),
                            .attempts_max = 100,
                            .backoff = absl::Milliseconds(50)});
  const std::jthread producer(
      [&](std::stop_token stop) { Produce(queue, stop); });
  const std::jthread consumer(
      [&](std::stop_token stop) { Consume(queue, stop); });
  const std::jthread counter(
      [&](std::stop_token stop) { Count(**node, stop); });
  int signal = 0;
  sigwait(&end, &signal);
}
