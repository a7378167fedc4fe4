#include "engine/stats/operation_stats.h"

namespace vigil::engine {

std::string_view NameOf(OperationKind kind) {
  switch (kind) {
    case OperationKind::kGet:
      return "get";
    case OperationKind::kExists:
      return "exists";
    case OperationKind::kTtl:
      return "pttl";
    case OperationKind::kGetMany:
      return "mget";
    case OperationKind::kScan:
      return "scan";
    case OperationKind::kRandomKey:
      return "randomkey";
    case OperationKind::kSet:
      break;
    case OperationKind::kTouch:
      return "touch";
    case OperationKind::kBatch:
      return "exec";
    case OperationKind::kFlush:
      return "flushdb";
    case OperationKind::kSwap:
      return "swapdb";
  }
  const size_t nth =
      static_cast<size_t>(kind) - static_cast<size_t>(OperationKind::kSet);
  return nth < std::size(kMutationNames) ? kMutationNames[nth].name : "unknown";
}

}  // namespace vigil::engine
