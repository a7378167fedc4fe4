// Makes one call to a replica of the shop, and prints the answer or the error.
//
//   grpc_client ADDRESS get ID
//   grpc_client ADDRESS raise ID
//   grpc_client ADDRESS metrics
#include <grpcpp/grpcpp.h>

#include <iostream>
#include <string>

#include "shop.grpc.pb.h"

int main(int argc, char** argv) {
  const std::string method = argc > 2 ? argv[2] : "";
  if (method == "get" || method == "raise" ? argc != 4 : method != "metrics" || argc != 3) {
    std::cerr << "usage: grpc_client ADDRESS get ID | raise ID | metrics\n";
    return 2;
  }
  const auto stub =
      shop::Shop::NewStub(grpc::CreateChannel(argv[1], grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  shop::ProductId id;
  if (argc == 4) id.set_id(argv[3]);

  grpc::Status status;
  std::string answer;
  if (method == "get") {
    shop::Product product;
    status = stub->GetProduct(&context, id, &product);
    answer = std::to_string(product.price()) + " (query " + std::to_string(product.query()) + ")";
  } else if (method == "raise") {
    shop::RaisePriceResponse raised;
    status = stub->RaisePrice(&context, id, &raised);
    answer = std::to_string(raised.price()) +
             (raised.invalidation_is_pending() ? " (the invalidation is pending)" : "");
  } else {
    shop::Metrics metrics;
    status = stub->GetMetrics(&context, {}, &metrics);
    answer = metrics.text();
  }
  if (!status.ok())
    answer = "error " + std::to_string(status.error_code()) + ": " + status.error_message();
  std::cout << answer << "\n";
  return status.ok() ? 0 : 1;
}
