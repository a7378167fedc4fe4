// FsyncPolicy: when the log is synced although no write asks for it.
#ifndef VIGIL_ENGINE_LOG_FSYNC_POLICY_H_
#define VIGIL_ENGINE_LOG_FSYNC_POLICY_H_

namespace vigil::engine {

enum class FsyncPolicy { kNever, kEverySecond, kAlways };

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_FSYNC_POLICY_H_
