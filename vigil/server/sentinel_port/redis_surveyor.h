// RedisSurveyor: asks a real Redis and its replicas for INFO, and listens there to the hello
// messages of Redis' sentinels. MasterView draws the conclusions.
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
  // `servers`: the master first. Of the others that it has no connection to, it tries only one,
  // because each dead host takes a while.
  RedisSurvey Survey(const std::vector<Endpoint>& servers, const ServerCredentials& credentials);

 private:
  struct Link {
    ServerConnection commands;
    ServerConnection hellos;
  };
  void Connect(const Endpoint& server, const ServerCredentials& credentials);

  std::map<std::string, Link> links_;  // by address
  size_t turn_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_REDIS_SURVEYOR_H_
