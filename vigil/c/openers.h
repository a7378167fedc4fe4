// Openers: the owner's record of the processes that use its node. It decides who may attach, and
// tells a host (host.h) whether it is still wanted.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_C_OPENERS_H_
#define VIGIL_C_OPENERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "engine/command/acks.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {

class Openers {
 public:
  // A host is outdated when for this long only processes with other options or another version have
  // wanted the node. The time spans the restart of a worker, and a short job with other settings.
  static constexpr absl::Duration kOutdatedAfter = absl::Seconds(3);

  // `config` is the owner's, and must outlive this object. Only a host keeps a record.
  explicit Openers(const NodeConfig& config) : config_(config) {}

  // Handles the request of the connection `client` to attach with the options `lines`. Returns a
  // warning that says how the owner differs, or an empty text. Returns the errors of CompareOptions.
  absl::StatusOr<std::string> Admit(uint64_t client, const std::string& lines, MonoTime now);

  // Returns the level that satisfies the default_ack of the owner and of all admitted processes.
  Ack ack();

  struct Survey {
    bool is_used =
        false;  // A client that was not refused has been connected since the last survey.
    bool is_outdated = false;
  };
  // `clients` has the ids of the port's connections. Call it several times a second.
  Survey TakeSurvey(const std::set<uint64_t>& clients, MonoTime now);

 private:
  enum class Kind { kPlainClient, kSame, kDifferent, kRefused };
  struct Client {
    Kind kind = Kind::kPlainClient;
    bool is_new = false;  // The client has asked to attach since the last survey.
  };

  // Returns false if the node cannot give `wanted`.
  bool RaiseAck(Ack wanted);

  const NodeConfig& config_;
  Mutex mutex_;
  Ack ack_ ABSL_GUARDED_BY(mutex_) = internal::Resolve(Ack::kDefault, config_.options.default_ack);
  std::map<uint64_t, Client> clients_ ABSL_GUARDED_BY(mutex_);
  // A refused process holds no connection, so it counts as waiting until this time.
  MonoTime refused_until_ ABSL_GUARDED_BY(mutex_);
  MonoTime outdated_at_ ABSL_GUARDED_BY(mutex_) = MonoTime::InfiniteFuture();
};

}  // namespace vigil::c

#endif  // VIGIL_C_OPENERS_H_
