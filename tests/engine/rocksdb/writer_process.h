// WriterProcess: runs engine_writer as a child process, which the test kills with SIGKILL.
#ifndef VIGIL_TESTS_ENGINE_ROCKSDB_WRITER_PROCESS_H_
#define VIGIL_TESTS_ENGINE_ROCKSDB_WRITER_PROCESS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tests/support/process/child.h"
#include "tests/support/process/line_codec.h"

namespace vigil::engine {

class WriterProcess {
 public:
  struct Report {
    static constexpr std::string_view kVerb = "progress";
    uint64_t persisted = 0;
    uint64_t durable = 0;
    auto Fields() { return std::tie(persisted, durable); }
  };

  // `program` is the path of engine_writer. No file of the process can grow beyond
  // `file_bytes_max`; empty means no limit.
  WriterProcess(const char* program, const std::string& dir, uint64_t seed,
                const std::string& file_bytes_max = "") {
    std::vector<std::string> arguments{dir, std::to_string(seed)};
    if (!file_bytes_max.empty()) arguments.push_back(file_bytes_max);
    child_ = process::Child::Spawn(program, arguments).value();
  }

  // Reads the next report. Returns false after the last report of a process that has ended.
  bool Next(Report& report) {
    const auto line = child_->AwaitLine();
    if (line) report = process::Decode<Report>(*line).value();
    return line.has_value();
  }

  // Waits until the process ends. Returns its exit status, or -1 if a signal ended it.
  int Wait() {
    child_->Reap();
    return child_->exit_status();
  }

  void Kill() { child_->Kill(); }

 private:
  std::unique_ptr<process::Child> child_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ROCKSDB_WRITER_PROCESS_H_
