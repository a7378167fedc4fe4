#include "vigil/tools/server/metrics_port.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/metrics.h"

namespace vigil::redis {

MetricsPort::MetricsPort(Descriptor listening,
                         std::function<std::string()> metrics)
    : listening_(std::move(listening)),
      metrics_(std::move(metrics)),
      thread_([this](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
          const Descriptor client(
              accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC));
          if (client.get() >= 0) {
            Serve(client);
          } else if (!stop.stop_requested()) {
            absl::SleepFor(absl::Milliseconds(100));  // out of descriptors
          }
        }
      }) {}

MetricsPort::~MetricsPort() {
  thread_.request_stop();
  shutdown(listening_.get(), SHUT_RDWR);  // ends accept4
}

void MetricsPort::Serve(const Descriptor& client) const {
  constexpr absl::Duration kTimeMax = absl::Seconds(1);
  constexpr size_t kBytesMax = 16 << 10;
  const absl::Time deadline = absl::Now() + kTimeMax;
  SetTimeout(client, kTimeMax);
  std::string request;
  while (request.find("\r\n\r\n") == std::string::npos) {
    char block[4096];
    const ssize_t got = read(client.get(), block, sizeof block);
    if (got <= 0 || request.size() > kBytesMax || absl::Now() > deadline)
      return;
    request.append(block, got);
  }
  const bool found = request.starts_with("GET /metrics ") ||
                     request.starts_with("GET /metrics?");
  const std::string body = found ? metrics_() : "There is only /metrics.\n";
  const std::string response =
      absl::StrCat("HTTP/1.1 ", found ? "200 OK" : "404 Not Found",
                   "\r\nContent-Type: ", kMetricsContentType,
                   "\r\nContent-Length: ", body.size(),
                   "\r\nConnection: close\r\n\r\n", body);
  send(client.get(), response.data(), response.size(), MSG_NOSIGNAL);
}

}  // namespace vigil::redis
