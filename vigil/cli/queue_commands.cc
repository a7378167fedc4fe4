// The commands that list and redrive the dead letters of a queue.
#include <algorithm>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/recipes/queue.h"

namespace vigil::cli {

Answer ListDeadLetters(Client& client, const Arguments& arguments) {
  // A reply includes the data of its jobs, so a page must be small enough for the largest jobs.
  constexpr size_t kPageJobs = 8;
  const Queue queue(client, arguments.queue);
  std::vector<Row> rows = {{"ID", "ATTEMPTS", "ERROR"}};
  size_t listed = 0;
  while (listed < arguments.dead_letters_max) {
    const auto page =
        queue.DeadLetters(std::min(kPageJobs, arguments.dead_letters_max - listed), listed);
    if (!page.ok()) return page.status();
    if (page->empty()) break;
    for (const Job& job : *page)
      rows.push_back({Printable(job.id), absl::StrCat(job.attempt), EscapeControls(job.error)});
    listed += page->size();
  }
  std::cout << Table(rows);
  const absl::StatusOr<QueueStatus> status = queue.status();
  if (status.ok() && status->dead > listed)
    std::cerr << "Only the oldest " << listed << " of " << status->dead << " are shown.\n";
  return Yes(status.status());
}

Answer RedriveDeadLetters(Client& client, const Arguments& arguments) {
  if (!arguments.all && arguments.key.empty())
    return absl::InvalidArgumentError("give the ID of a job, or --all");
  const Queue queue(client, arguments.queue);
  // The list shows IDs with escapes. Look for the ID that is shown so, and then for the typed bytes.
  const std::optional<std::string> listed = BytesShownAs(arguments.key);
  auto requeued =
      arguments.all ? queue.RedriveAll() : queue.Redrive(listed.value_or(arguments.key));
  if (listed && requeued.ok() && *requeued == 0) requeued = queue.Redrive(arguments.key);
  if (!requeued.ok()) return requeued.status();
  std::cout << *requeued << "\n";
  return *requeued > 0;
}

}  // namespace vigil::cli
