#include "vigil/internal/tuple.h"

#include "engine/record/tuple.h"

namespace vigil::internal {
namespace {

template <typename T>
T TakeFromTuple(std::string_view& in, T (engine::TupleReader::*read)()) {
  engine::TupleReader reader(in);
  const T value = (reader.*read)();
  in = reader.rest();
  return value;
}

}  // namespace

void Pack(std::string& out, int64_t value) {
  engine::TupleWriter(out).Add(value);
}
void Pack(std::string& out, double value) {
  engine::TupleWriter(out).Add(value);
}
void Pack(std::string& out, std::string_view value) {
  engine::TupleWriter(out).Add(value);
}
void Pack(std::string& out, absl::Duration value) {
  Pack(out,
       absl::ToInt64Milliseconds(absl::Ceil(value, absl::Milliseconds(1))));
}
void Pack(std::string& out, absl::Time value) {
  Pack(out, value - absl::UnixEpoch());
}

void Unpack(std::string_view& in, int64_t& value) {
  value = TakeFromTuple(in, &engine::TupleReader::Integer);
}
void Unpack(std::string_view& in, double& value) {
  value = TakeFromTuple(in, &engine::TupleReader::Real);
}
void Unpack(std::string_view& in, std::string& value) {
  value = TakeFromTuple(in, &engine::TupleReader::String);
}
void Unpack(std::string_view& in, absl::Duration& value) {
  const int64_t ms = TakeFromTuple(in, &engine::TupleReader::Integer);
  value = ms == INT64_MAX   ? absl::InfiniteDuration()
          : ms == INT64_MIN ? -absl::InfiniteDuration()
                            : absl::Milliseconds(ms);
}
void Unpack(std::string_view& in, absl::Time& value) {
  absl::Duration since;
  Unpack(in, since);
  value = absl::UnixEpoch() + since;
}

}  // namespace vigil::internal
