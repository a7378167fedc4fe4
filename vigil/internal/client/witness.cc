#include "vigil/witness.h"

#include <utility>

#include "engine/base/random.h"
#include "engine/concurrency/fork.h"
#include "replication/auth/authentication.h"
#include "sentinel/rpc/grpc_sentinel.h"
#include "sentinel/witness_loop.h"
#include "vigil/internal/client/client_runtime.h"
#include "vigil/internal/client/client_security.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/tasks/exit_hook.h"

namespace vigil {
namespace {

sentinel::Options CoreOptionsOf(const WitnessOptions& options) {
  const NodeId id{
      (options.name.empty() ? RandomFromSystem() : std::hash<std::string>()(options.name)) | 1};
  return {.group = options.group,
          .name = sentinel::kWitnessPrefix + ToString(id),
          .id = id,
          .join = options.addresses,
          .quorum = options.quorum,
          .down_after = options.down_after,
          .failover_timeout = options.failover_timeout};
}

absl::StatusOr<replication::Security> SecurityOfWitness(const WitnessOptions& options) {
  const ClientOptions as_client{
      .addresses = options.addresses, .secret = options.secret, .tls = options.tls};
  if (absl::Status s = ValidateWitness(options); !s.ok()) return s;
  if (absl::Status s = as_client.Validate(); !s.ok()) return s;
  return SecurityOf(as_client);
}

struct WitnessParts {
  WitnessParts(std::shared_ptr<ClientRuntime> on, const WitnessOptions& options,
               replication::Security read, absl::Duration outage)
      : runtime(std::move(on)),
        given(options),
        security(options.tls, std::move(read), runtime->scheduler),
        loop(
            CoreOptionsOf(options), *transport, runtime->scheduler, clock,
            [this](const WitnessReport& report) {
              if (given.on_report) given.on_report(report);
            },
            outage) {}

  // Ends all use of gRPC and OpenSSL.
  void Close() {
    security.Stop();
    loop.Stop();
    transport.reset();
  }

  const std::shared_ptr<ClientRuntime> runtime;
  const SystemClock clock;
  const WitnessOptions given;
  ClientSecurity security;
  std::unique_ptr<sentinel::Transport> transport =
      sentinel::MakeGrpcTransport(runtime->network.loop(), security.credentials());
  sentinel::WitnessLoop loop;
};

// Implements Witness. It does not use its parts in a forked child, and closes them at exit().
class WitnessImpl final : public HookedWitness {
 public:
  explicit WitnessImpl(std::unique_ptr<WitnessParts> parts)
      : parts_(parts.release()),
        exit_hook_([closed = parts_] { closed->Close(); }, absl::Seconds(1)) {}
  ~WitnessImpl() override {
    if (!origin_.forked()) exit_hook_.Preempt([this] { delete parts_; });
  }

  absl::Status health() const override {
    if (origin_.forked()) return OpenedBeforeFork();
    const std::string trouble = parts_->loop.Trouble();
    return trouble.empty() ? absl::OkStatus() : absl::UnavailableError(trouble);
  }

  absl::Status SetOptions(const WitnessOptions& options) override {
    if (origin_.forked()) return OpenedBeforeFork();
    if (options.group != parts_->given.group || options.name != parts_->given.name)
      return absl::InvalidArgumentError("the group and the name of a witness cannot change");
    auto security = SecurityOfWitness(options);
    if (!security.ok()) return security.status();
    parts_->security.Replace(options.tls, *std::move(security));
    Put(sentinel::OptionsChanged{CoreOptionsOf(options)});
    return absl::OkStatus();
  }

  void Refresh() override { Put(sentinel::PingsAsked{}); }
  void ForceFailover(uint64_t epoch) override {
    Put(sentinel::FailoverAsked{.deadline = parts_->clock.Mono() + absl::Seconds(15),
                                .epoch = epoch});
  }

 private:
  void Put(sentinel::Event event) {
    if (!origin_.forked()) parts_->loop.Put(std::move(event));
  }

  WitnessParts* const parts_;  // Owned, but not freed in a forked child or during exit().
  const ForkDetector origin_;
  ExitHook exit_hook_;
};

}  // namespace

std::string WitnessSecret(const std::string& members_secret) {
  return replication::WitnessSecretOf(members_secret);
}

absl::StatusOr<std::unique_ptr<Witness>> Witness::Start(const WitnessOptions& options) {
  return StartWitnessOn(/*runtime=*/nullptr, options, /*outage=*/absl::ZeroDuration());
}

absl::StatusOr<std::unique_ptr<Witness>> StartWitnessOn(std::shared_ptr<ClientRuntime> runtime,
                                                        const WitnessOptions& options,
                                                        absl::Duration outage) {
  auto security = SecurityOfWitness(options);
  if (!security.ok()) return security.status();
  const auto on = ClientRuntime::OrNew(std::move(runtime), options.addresses);
  if (!on.ok()) return on.status();
  auto parts = std::make_unique<WitnessParts>(*on, options, *std::move(security), outage);
  if (absl::Status s = parts->security.Start(/*logger=*/{}); !s.ok()) return s;
  if (absl::Status s = parts->loop.Start(); !s.ok()) return s;
  return std::make_unique<WitnessImpl>(std::move(parts));
}

}  // namespace vigil
