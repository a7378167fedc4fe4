// Scripts: runs a sentinel's notification and client-reconfiguration scripts by Redis' rules. A
// script that exits with 1, is killed, or takes more than a minute is run again after a pause that
// doubles, up to ten times in all.
//
// Thread-safety: thread-compatible. The destructor neither kills nor waits for running scripts.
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
  // Queues a script. `words` is the script's path followed by its arguments.
  void Add(std::vector<std::string> words);
  // Starts due scripts and reaps finished scripts, without blocking. Returns an event for each
  // failure.
  std::vector<PublishedEvent> Poll(absl::Time now);

  size_t queued() const { return jobs_.size(); }  // Includes the running scripts.
  size_t running() const;

 private:
  struct Job {
    std::vector<std::string> words;
    pid_t pid = 0;
    int runs = 0;
    absl::Time due = absl::InfinitePast();  // When to start the script, or to kill it if it runs.
  };
  std::list<Job> jobs_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_SCRIPTS_H_
