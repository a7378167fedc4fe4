// A service on gRPC's callback API, whose replicas share a cache of another service's answers. No
// handler blocks a thread. README.md shows how to run it.
//
//   grpc_shop ADDRESS CATALOG_ADDRESS
//
// The environment has the other settings:
//
//   PEERS             the replicas' addresses for Vigil, with commas, or one name that lists them
//   LISTEN            this replica's address for Vigil, if several replicas run on one machine
//   VIGIL_SECRET      the replicas' secret
//   CATALOG_TIMEOUT   the longest time that a call to the catalog may take; by default 2s
#include <absl/strings/str_split.h>
#include <absl/time/clock.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>
#include <vigil/vigil.h>

#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "shop.grpc.pb.h"

namespace {

// A hit returns a pointer to the same message, so it neither copies nor parses bytes.
using SharedProduct = std::shared_ptr<const shop::Product>;

// Abseil and gRPC have the same status codes.
grpc::Status ToGrpc(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()), std::string(status.message())};
}
absl::Status FromGrpc(const grpc::Status& status) {
  return {static_cast<absl::StatusCode>(status.error_code()), status.error_message()};
}

// Answers one request with the result of a read of the cache. If the request's deadline passes, or
// its client goes away, the request stops waiting. The load goes on for the other requests.
class ProductReactor final : public grpc::ServerUnaryReactor {
 public:
  ProductReactor(const vigil::Deferred<SharedProduct>& read, shop::Product* response) {
    read_ = read.Then([this, response](absl::StatusOr<SharedProduct> product) {
      if (product.ok()) *response = **product;
      Finish(ToGrpc(product.status()));
    });
    if (!read_.accepted()) Finish(ToGrpc(read_.status()));  // The callback is then not called.
  }

 private:
  void OnCancel() override { read_.Cancel(); }
  void OnDone() override { delete this; }

  vigil::AsyncOperation read_;
};

// What a call to the catalog needs until it ends. The call has a deadline of its own, and not that
// of a request, because many requests may wait for one load.
struct CatalogCall {
  CatalogCall(const std::string& id, absl::Duration timeout) {
    request.set_id(id);
    context.set_deadline(absl::ToChronoTime(absl::Now() + timeout));
  }

  grpc::ClientContext context;
  shop::ProductId request;
  shop::Product response;
};

class Shop final : public shop::Shop::CallbackService {
 public:
  Shop(vigil::CacheNode& node, const std::string& catalog, absl::Duration catalog_timeout)
      : node_(node),
        // A request waits long enough for a load to get the catalog's own error.
        products_(node, "products", {.ttl = absl::Minutes(10), .timeout = 2 * catalog_timeout}),
        catalog_(shop::Catalog::NewStub(
            grpc::CreateChannel(catalog, grpc::InsecureChannelCredentials()))),
        catalog_timeout_(catalog_timeout) {}

  grpc::ServerUnaryReactor* GetProduct(grpc::CallbackServerContext*, const shop::ProductId* request,
                                       shop::Product* response) override {
    // The loader copies the id, because the load can outlive the request.
    const auto loader = [this, id = request->id()](vigil::Done<shop::Product> loaded) {
      Load(id, std::move(loaded));
    };
    return new ProductReactor(products_.async().Get(request->id(), loader), response);
  }

  // This handler ignores a cancellation, because the invalidation must follow the change.
  grpc::ServerUnaryReactor* RaisePrice(grpc::CallbackServerContext* context,
                                       const shop::ProductId* request,
                                       shop::RaisePriceResponse* response) override {
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    const auto call = std::make_shared<CatalogCall>(request->id(), catalog_timeout_);
    const auto invalidate = [this, call, reactor, response](grpc::Status changed) {
      response->set_price(call->response.price());
      const auto finish = [reactor, response, changed](absl::StatusOr<vigil::Receipt> receipt) {
        // After an error the node keeps the invalidation, and delivers it later.
        response->set_invalidation_is_pending(!receipt.ok());
        reactor->Finish(changed);
      };
      // Invalidate even after an error, because the catalog may have made the change.
      const auto begun = products_.async().Invalidate(call->request.id()).Then(finish);
      if (!begun.accepted()) finish(begun.status());
    };
    catalog_->async()->RaisePrice(&call->context, &call->request, &call->response, invalidate);
    return reactor;
  }

  // For Prometheus, serve this text from your HTTP port.
  grpc::ServerUnaryReactor* GetMetrics(grpc::CallbackServerContext* context,
                                       const shop::GetMetricsRequest*,
                                       shop::Metrics* response) override {
    response->set_text(vigil::Metrics(node_.status()));
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

 private:
  // Runs on Vigil's callback thread, so it only starts the call.
  void Load(const std::string& id, vigil::Done<shop::Product> loaded) {
    const auto call = std::make_shared<CatalogCall>(id, catalog_timeout_);
    // gRPC copies its callback, but a Done can only be moved.
    const auto done = std::make_shared<vigil::Done<shop::Product>>(std::move(loaded));
    catalog_->async()->GetProduct(&call->context, &call->request, &call->response,
                                  [call, done](grpc::Status status) {
                                    if (!status.ok()) return (*done)(FromGrpc(status));
                                    (*done)(std::move(call->response));
                                  });
  }

  vigil::CacheNode& node_;
  const vigil::Cache<SharedProduct> products_;
  const std::unique_ptr<shop::Catalog::Stub> catalog_;
  const absl::Duration catalog_timeout_;
};

std::string Environment(const char* name, const char* otherwise = "") {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : otherwise;
}

// Serves until a signal in `stop` arrives.
absl::Status Serve(const std::string& address, const std::string& catalog, const sigset_t& stop) {
  absl::Duration catalog_timeout;
  if (!absl::ParseDuration(Environment("CATALOG_TIMEOUT", "2s"), &catalog_timeout))
    return absl::InvalidArgumentError("CATALOG_TIMEOUT is not a duration, such as 500ms");
  const auto node = vigil::CacheNode::Open({
      .group = "shop",
      .peers = absl::StrSplit(Environment("PEERS"), ',', absl::SkipEmpty()),
      .secret = Environment("VIGIL_SECRET"),
      .listen = Environment("LISTEN"),
  });
  if (!node.ok()) return node.status();

  // Serve at once, because the cache also works before the node has found its group.
  Shop service(**node, catalog, catalog_timeout);
  const auto server = grpc::ServerBuilder()
                          .AddListeningPort(address, grpc::InsecureServerCredentials())
                          .RegisterService(&service)
                          .BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("cannot listen on " + address);
  std::cout << "listening" << std::endl;

  int signal = 0;
  sigwait(&stop, &signal);
  // 1. Finish the requests, which need the node. Cancel those that take more than ten seconds.
  server->Shutdown(absl::ToChronoTime(absl::Now() + absl::Seconds(10)));
  // 2. Deliver the last invalidations, and give up the vote, so that the other replicas keep their
  //    entries. No loader runs afterwards, so `service` can be destroyed.
  return (*node)->Close();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: grpc_shop ADDRESS CATALOG_ADDRESS\n";
    return 2;
  }
  // Block the signals before any thread starts, so that only sigwait receives them.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigaddset(&stop, SIGINT);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  const absl::Status ended = Serve(argv[1], argv[2], stop);
  if (!ended.ok()) std::cerr << ended << "\n";
  return ended.ok() ? 0 : 1;
}
