// RedisSurveyor: polls a real Redis and its replicas with INFO, and collects the hello messages
// that Redis' sentinels publish on them. MasterView interprets the results.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SERVER_SENTINEL_PORT_REDIS_SURVEYOR_H_
#define VIGIL_SERVER_SENTINEL_PORT_REDIS_SURVEYOR_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/sentinel_port/master_view.h"

namespace vigil::redis {

class RedisSurveyor {
 public:
  // `servers` must start with the master. Each call tries to connect to the master and to at most
  // one other server, because each dead host costs a timeout.
  RedisSurvey Survey(const std::vector<Endpoint>& servers, const ServerCredentials& credentials);

 private:
  struct Link {
    ServerConnection commands;
    ServerConnection hellos;
  };
  void Connect(const Endpoint& server, const ServerCredentials& credentials);

  std::map<std::string, Link> links_;  // Indexed by address.
  size_t turn_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_REDIS_SURVEYOR_H_
