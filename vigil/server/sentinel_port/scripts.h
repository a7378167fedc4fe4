// Scripts: runs a sentinel's notification and client-reconfiguration scripts by
// Redis' rules. A script that exits with 1, is killed, or takes more than a minute
// is run again after a pause that doubles, up to ten times in all.
//
// Thread-safety: thread-compatible. Scripts that still run at the end are left to
// finish.
#ifndef VIGIL_SERVER_SENTINEL_PORT_SCRIPTS_H_
#define VIGIL_SERVER_SENTINEL_PORT_SCRIPTS_H_

#include <sys/types.h>

#include <list>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/server/sentinel_port/master_view.h"

namespace vigil::redis {

class Scripts {
 public:
  // The path, and the arguments.
  void Add(std::vector<std::string> words);
  // Starts and collects scripts, without waiting. Returns their failures.
  std::vector<PublishedEvent> Poll(absl::Time now);

  size_t queued() const { return jobs_.size(); }  // with those that run
  size_t running() const;

 private:
  struct Job {
    std::vector<std::string> words;
    pid_t pid = 0;
    int runs = 0;
    absl::Time due = absl::InfinitePast();  // to start, or to be killed
  };
  std::list<Job> jobs_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_SCRIPTS_H_
