// The smallest program: opens a private store, writes a key, reads it.
#include <vigil/vigil.h>

#include <iostream>

int main() {
  auto node = vigil::Node::Open({}).value();  // {.data_dir = "data"} persists
  if (!node->Set("greeting", "hello, world").ok()) return 1;
  std::cout << node->Get("greeting").value().data << "\n";
}
