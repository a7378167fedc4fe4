// The row about what a cache's codec adds to a hit.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.pb.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/rows/engine_rows.h"

namespace vigil::bench {
namespace {

constexpr char kMessageHit[] = "cache_hit_100kb_message";

// Returns the time of a hit on `value`, in microseconds.
template <typename T>
double HitMicroseconds(Node& node, const char* name, const T& value) {
  constexpr int kHits = 200;
  const Cache<T> cache(node, name);
  Must(cache.Set("key", value).status());
  const Stopwatch watch;
  for (int i = 0; i < kHits; ++i) Must(cache.GetIfPresent("key").status());
  return watch.seconds() * 1e6 / kHits;
}

void MessageHit(const Settings& settings, Report& report) {
  // Any message with many small records would do.
  google::protobuf::DescriptorProto message;
  for (int i = 0; message.ByteSizeLong() < 100'000; ++i) {
    google::protobuf::FieldDescriptorProto& record = *message.add_field();
    record.set_number(i);
    record.set_name(absl::StrCat("the name of record ", i));
  }
  const std::unique_ptr<Node> node = OpenMaster(OneMember());
  const std::string bytes = message.SerializeAsString();
  const Medians us = Alternate(
      settings.Choose(3, 1), [&] { return HitMicroseconds(*node, "messages", message); },
      [&] { return HitMicroseconds(*node, "strings", bytes); });
  report.Add(
      kMessageHit,
      {.ours = us.ours, .peer = us.peer, .note = absl::StrCat(message.field_size(), " records")});
}

}  // namespace

std::vector<Measurement> CodecRows() {
  const RowSpec hit = {.name = kMessageHit,
                       .unit = "us",
                       .what = "a hit on a Protocol Buffers message; peer: its bytes as a string",
                       .target = {}};
  return {{.rows = {hit}, .measure = MessageHit}};
}

}  // namespace vigil::bench
