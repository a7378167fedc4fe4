// A kElement effect as change streams and dropped writes report it.
#ifndef VIGIL_INTERNAL_WATCH_ELEMENTS_H_
#define VIGIL_INTERNAL_WATCH_ELEMENTS_H_

#include <string>
#include <string_view>

#include "engine/base/clock.h"
#include "engine/record/element_effect.h"
#include "vigil/change.h"
#include "vigil/internal/tuple.h"

namespace vigil {

// Fills in `element` and `value` of a Change or a DroppedWrite.
template <typename Report>
void DecodeElement(ValueType type, std::string_view effect, bool with_value,
                   Report& report) {
  engine::ElementEffect from = engine::ElementEffect::Decode(effect);
  ElementChange& to = report.element;
  to = {.kind = from.kind,
        .type = type,
        .name = std::string(from.name),
        .count = from.count,
        .score = from.score};
  if (to.kind == ElementChange::Kind::kFieldExpiry) {
    to.expires_at = ToTime({static_cast<int64_t>(from.position)});
  } else {
    to.position = from.position;
  }
  if (!with_value) return;
  if (to.type == ValueType::kStream)
    return internal::TupleReader(from.value).Read(to.fields);
  report.value = from.value;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_ELEMENTS_H_
