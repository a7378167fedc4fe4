// The smallest program: opens a group of one member, writes a key, reads it.
//
//   hello [ADDRESS]
#include <vigil/vigil.h>

#include <iostream>

int main(int argc, char** argv) {
  vigil::Options options;  // no data_dir: the data are kept in memory only
  options.group = "hello";
  options.node_id = "a";
  options.members = {{"a", argc > 1 ? argv[1] : "127.0.0.1:7001"}};
  auto opened = vigil::Node::Open(options);
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& node = **opened;

  // The first write waits until the node has elected itself master.
  auto write = node.Set("greeting", "hello, world");
  if (!write.ok()) {
    std::cerr << write.status() << "\n";
    return 1;
  }

  auto value = node.Get("greeting");
  if (!value.ok()) {
    std::cerr << value.status() << "\n";
    return 1;
  }
  std::cout << value->data << "\n";
}
