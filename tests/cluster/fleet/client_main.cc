// A long-lived client of the web service's cache. It invalidates the product on each line of its
// input, and prints the result.
#include <cstdlib>
#include <iostream>
#include <string>

#include "vigil/cache.h"
#include "vigil/client.h"

int main() {
  vigil::ClientOptions options{.addresses = {std::getenv("PEERS")}};
  options.secret = std::getenv("VIGIL_SECRET");
  const auto client = vigil::Client::Connect(options).value();
  const vigil::Cache<std::string> products(*client, "products");
  for (std::string id; std::getline(std::cin, id);)
    std::cout << products.Invalidate(id).status() << std::endl;
}
