// ConnectionSource: the connections of a node that does not listen itself. Explained in
// vigil/internal/hooks.h.
#ifndef VIGIL_REPLICATION_NET_CONNECTION_SOURCE_H_
#define VIGIL_REPLICATION_NET_CONNECTION_SOURCE_H_

#include <functional>
#include <vector>

namespace vigil::replication {

struct ConnectionSource {
  int ready = -1;  // a descriptor that is readable when `accept` is due
  std::function<std::vector<int>()> accept = {};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_CONNECTION_SOURCE_H_
