// engine_writer DIR SEED [BYTES]: a process for tests to kill. It writes the workload of SEED to
// the engine in DIR, from where the last process ended, and reports on standard output how much is
// persisted and how much is durable.
// With BYTES no file can grow beyond that size, as on a full disk. The exit status is 5 if the
// engine reported a storage failure and was closed.
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "engine/engine.h"
#include "engine/rocksdb/storage.h"
#include "tests/engine/rocksdb/writer_process.h"
#include "tests/engine/workload.h"
#include "tests/support/process/parent.h"

int main(int argc, char** argv) {
  using namespace vigil;
  using namespace vigil::engine;
  if (argc != 3 && argc != 4) return 2;
  if (argc == 4) {
    signal(SIGXFSZ, SIG_IGN);  // write() then returns an error
    const rlim_t bytes = std::strtoull(argv[3], nullptr, 10);
    const rlimit limit{bytes, bytes};
    if (setrlimit(RLIMIT_FSIZE, &limit) != 0) return 2;
  }
  auto storage = OpenRocksDbStorage(argv[1]);
  if (!storage.ok()) {
    std::fprintf(stderr, "%s\n", storage.status().ToString().c_str());
    return 3;
  }
  EngineOptions options;
  options.checkpoint_period = absl::Milliseconds(10);  // many for each process
  options.log_disk_bytes = 1 << 20;                    // a short log, which is often trimmed
  options.page_bytes_max = kTinyPageBytes;
  options.housekeeping_period = absl::InfiniteDuration();
  const SystemClock clock;
  auto engine = Engine::Open(options, *std::move(storage), clock, nullptr);
  if (!engine.ok()) {
    std::fprintf(stderr, "%s\n", engine.status().ToString().c_str());
    return 4;
  }
  Workload workload(std::strtoull(argv[2], nullptr, 10));
  workload.SkipTo((*engine)->last_index());
  (*engine)->OpenGate({});
  for (;;) {
    if (!Workload::Perform(workload.Next(), **engine)) break;
    if (workload.index() % 500 == 0) (*engine)->RequestSync(workload.index());
    process::SendReport(
        WriterProcess::Report{(*engine)->persisted_index(), (*engine)->durable_index()});
  }
  engine->reset();
  return 5;
}
