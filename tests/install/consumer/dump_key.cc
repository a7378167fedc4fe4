// vigil::rdb is all that an application with Redis' formats must link.
#include <vigil/redis/rdb.h>
#include <vigil/vigil.h>

int main() {
  const auto node = vigil::Node::Open({});
  if (!node.ok() || !(*node)->Set("k", "v").ok()) return 1;
  return vigil::DumpKey(**node, "k").ok() ? 0 : 1;
}
