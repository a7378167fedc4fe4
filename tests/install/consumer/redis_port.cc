// vigil::redis is all that an application with a Redis port must link.
#include <vigil/redis.h>

int main() {
  const auto node = vigil::Node::Open({});
  if (!node.ok()) return 1;
  const auto redis = vigil::RedisServer::Start(**node, {.port = 0});
  return redis.ok() && (*redis)->port() > 0 ? 0 : 1;
}
