// ProgramRun: runs a program that supervises nodes, and captures its output.
#ifndef VIGIL_TESTS_CLUSTER_PROGRAM_RUN_H_
#define VIGIL_TESTS_CLUSTER_PROGRAM_RUN_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {

class ProgramRun {
 public:
  // Starts the program. Its temporary files go to a folder of this run.
  ProgramRun(const std::string& program, const std::vector<std::string>& arguments);
  // Ends the program if it still runs, and removes the folder.
  ~ProgramRun();

  // Waits until the program prints a line with `text`. Returns false if the program ends before, or
  // after `timeout`.
  bool AwaitLine(const std::string& text, absl::Duration timeout);

  // Waits until the output of the program ends, and kills it after `timeout`.
  // Returns the exit status, or -1 if the program did not exit by itself.
  int AwaitEnd(absl::Duration timeout);

  process::Child& process() { return *process_; }
  const std::string& folder() const { return folder_.path(); }

  // All output, stderr last, for the message of a failed test.
  std::string Output() const;

  // The last line on stdout. After a complete run it is JSON.
  std::string LastLine() const;
  // Returns a field of the JSON, or an empty string if there is none.
  std::string Field(const std::string& name) const;
  double Number(const std::string& name) const;  // NaN if there is none

  // The pids of the nodes: processes whose command line contains this run's folder.
  std::vector<int> Nodes() const;
  // Returns false if their number does not become `count` soon.
  bool AwaitNodes(size_t count) const;

 private:
  bool ReadLine(absl::Time deadline);

  const TempDir folder_;
  std::unique_ptr<process::Child> process_;
  std::vector<std::string> lines_;
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_PROGRAM_RUN_H_
