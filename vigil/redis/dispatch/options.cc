#include <initializer_list>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/redis.h"
#include "vigil/redis/pubsub/notifications.h"

namespace vigil {

absl::Status RedisServerOptions::Validate() const {
  absl::Status status;
  const auto require = [&status](bool holds, const char* name,
                                 const auto& value, const char* range) {
    if (holds) return;
    status.Update(absl::InvalidArgumentError(
        absl::StrCat(name, " is ", value, ", but must be ", range)));
  };
  for (const auto& [name, number] : {std::pair("port", port.value_or(0)),
                                     {"tls_port", tls_port.value_or(0)}})
    require(number >= 0 && number <= 65535, name, number, "0 to 65535");
  require(!bind.empty() || (!port && !tls_port), "bind", "empty",
          "given with a port");
  require((unix_socket_permissions & ~0777) == 0, "unix_socket_permissions",
          unix_socket_permissions, "0 to 0777");
  require(acl_file.empty() || users.empty(), "acl_file", acl_file,
          "empty if there are users");
  require(threads >= 0 && threads <= 128, "threads", threads, "0 to 128");
  for (const auto& [name, time] : {std::pair("auth_timeout", auth_timeout),
                                   {"write_timeout", write_timeout}}) {
    require(time >= absl::Milliseconds(1) && time <= absl::Hours(1), name,
            absl::FormatDuration(time), "1 ms to 1 h");
  }
  require(redis::NormalizeEventLetters(notify_keyspace_events).has_value(),
          "notify_keyspace_events", notify_keyspace_events,
          "letters of Ag$lshzxeKEtmdn");
  require(clients_max >= 1, "clients_max", clients_max, "at least 1");
  require(idle_timeout >= absl::ZeroDuration(), "idle_timeout",
          absl::FormatDuration(idle_timeout), "0 or more");
  require(
      tcp_keepalive >= absl::ZeroDuration() && tcp_keepalive <= absl::Hours(9),
      "tcp_keepalive", absl::FormatDuration(tcp_keepalive), "0 to 9 h");
  for (const auto& [name, bytes] : {std::pair("bulk_bytes_max", bulk_bytes_max),
                                    {"input_bytes_max", input_bytes_max}})
    require(bytes >= 1024, name, bytes, "at least 1 KiB");
  for (const auto& [name, bytes] :
       {std::pair("output_bytes_max", output_bytes_max),
        {"subscriber_output_bytes_max", subscriber_output_bytes_max}})
    require(bytes == 0 || bytes >= 1024, name, bytes, "0, or at least 1 KiB");
  return status;
}

}  // namespace vigil
