#include "vigil/admin/backups.h"

#include <filesystem>
#include <system_error>

namespace vigil {

ExclusiveTask::Task Backups::TaskOf(const std::string& dir) const {
  return {.work = [this, dir](const Limit& until) { return make_(dir, until); },
          .undo =
              [dir] {
                std::error_code ignored;
                std::filesystem::remove_all(dir, ignored);
              }};
}

}  // namespace vigil
