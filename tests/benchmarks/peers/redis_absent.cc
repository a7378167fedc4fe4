// Replaces redis.cc if hiredis was not found at build time.
#include "tests/benchmarks/peers/redis.h"

namespace vigil::bench {

struct Redis::Impl {};

Redis::Redis(std::unique_ptr<Impl>) {}
Redis::~Redis() = default;

absl::StatusOr<std::unique_ptr<Redis>> Redis::Start(const std::string&,
                                                    const std::vector<std::string>&,
                                                    const std::string&) {
  return absl::UnavailableError("built without hiredis (libhiredis-dev)");
}
std::optional<std::string> Redis::Get(std::string_view) { return {}; }
std::vector<bool> Redis::GetMany(const std::vector<std::string_view>&) { return {}; }
void Redis::SetMany(const std::vector<std::string_view>&, std::string_view) {}
std::string Redis::Command(const std::vector<std::string>&) { return {}; }
std::unique_ptr<Redis> Redis::Connect(int) { return nullptr; }
pid_t Redis::pid() const { return 0; }
void Redis::RunLines(std::string_view) {}
void Redis::Run(const std::vector<std::vector<std::string_view>>&) {}
void Redis::AwaitLink() {}

}  // namespace vigil::bench
