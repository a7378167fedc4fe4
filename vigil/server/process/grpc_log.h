// Takes over gRPC's own log. gRPC quotes the headers of any caller there, so a caller without a
// password could fill the log or forge lines. The library leaves that log alone, because it belongs
// to the whole process.
#ifndef VIGIL_SERVER_PROCESS_GRPC_LOG_H_
#define VIGIL_SERVER_PROCESS_GRPC_LOG_H_

namespace vigil::redis {

// Makes gRPC write at most four lines a minute to standard error, with unprintable characters
// escaped. Versions of gRPC that have no hook for this are silenced. Does nothing if the operator
// has set GRPC_VERBOSITY. REQUIRES: no other thread has begun.
void LimitGrpcLog();

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_GRPC_LOG_H_
