// The C++ producer of recipes_test.py:  push_jobs ADDRESS QUEUE JOB...
#include <iostream>

#include "vigil/vigil.h"

int main(int count, char** arguments) {
  if (count < 3) return 2;
  const auto client = vigil::Client::Connect({.addresses = {arguments[1]}});
  absl::Status status = client.status();
  for (int i = 3; status.ok() && i < count; ++i)
    status = vigil::Queue(**client, arguments[2]).Push(arguments[i]).status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
