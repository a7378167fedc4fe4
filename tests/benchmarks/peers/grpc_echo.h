// GrpcEcho: a bidirectional gRPC stream to another process that returns what it receives, over TCP
// on the loopback device. Its round trip is a lower bound for that of an acknowledgement.
//
// Both sides use gRPC's synchronous interface, as most applications do.
// Thread-safety: none. Lifetime: the other process ends with this object, or with this process.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_GRPC_ECHO_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_GRPC_ECHO_H_

#include <cstddef>
#include <memory>

namespace vigil::bench {

class GrpcEcho {
 public:
  // REQUIRES: this process has one thread, and has not used gRPC.
  GrpcEcho();
  ~GrpcEcho();

  // Sends `bytes` bytes, and waits until they have returned.
  void RoundTrip(size_t bytes);

 private:
  struct Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_GRPC_ECHO_H_
