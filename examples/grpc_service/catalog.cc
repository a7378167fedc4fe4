// A stand-in for the service behind the shop. It does not use Vigil. Every product begins with a
// price of 100.
//
//   grpc_catalog ADDRESS
#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <iostream>
#include <map>
#include <mutex>
#include <string>

#include "shop.grpc.pb.h"

namespace {

class Catalog final : public shop::Catalog::Service {
 public:
  grpc::Status GetProduct(grpc::ServerContext*, const shop::ProductId* request,
                          shop::Product* response) override {
    return Answer(request->id(), /*raise=*/0, *response);
  }
  grpc::Status RaisePrice(grpc::ServerContext*, const shop::ProductId* request,
                          shop::Product* response) override {
    return Answer(request->id(), /*raise=*/1, *response);
  }

 private:
  grpc::Status Answer(const std::string& id, int raise, shop::Product& response) {
    if (id.empty()) return {grpc::StatusCode::INVALID_ARGUMENT, "the id is empty"};
    const std::lock_guard lock(mutex_);
    response.set_price(100 + (raises_[id] += raise));
    response.set_query(++queries_);
    return grpc::Status::OK;
  }

  std::mutex mutex_;
  std::map<std::string, int64_t> raises_;
  int64_t queries_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: grpc_catalog ADDRESS\n";
    return 2;
  }
  Catalog catalog;
  const auto server = grpc::ServerBuilder()
                          .AddListeningPort(argv[1], grpc::InsecureServerCredentials())
                          .RegisterService(&catalog)
                          .BuildAndStart();
  if (server == nullptr) return 1;
  std::cout << "listening" << std::endl;
  server->Wait();
}
