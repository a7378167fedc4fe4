// Json: an immutable JSON value, which protobuf writes as text. Thread-safe, and cheap to copy.
#ifndef VIGIL_INTERNAL_DASHBOARD_WIRE_H_
#define VIGIL_INTERNAL_DASHBOARD_WIRE_H_

#include <concepts>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace vigil::dashboard {

// The constructors are implicit, so that an object reads like a JSON literal.
class Json {
 public:
  Json();  // Makes null.
  // Bytes that are not UTF-8 become C escapes.
  Json(const std::string& text);
  Json(std::integral auto number) : Json(Number(static_cast<double>(number))) {}

  // The text of an object has its fields in no particular order.
  static Json Object(std::initializer_list<std::pair<const char*, Json>> fields);
  // Returns an array that has convert(item) for each of `items`.
  static Json Array(const auto& items, const auto& convert) {
    std::vector<Json> converted;
    converted.reserve(items.size());
    for (const auto& item : items) converted.emplace_back(convert(item));
    return List(converted);
  }

  // Returns an array of an object's field names, in the order in which Object() has received them.
  Json FieldNames() const;
  std::string text() const;

 private:
  struct Content;

  explicit Json(Content content);
  static Json Number(double number);
  static Json List(const std::vector<Json>& items);

  std::shared_ptr<const Content> content_;
};

inline std::string JsonString(const std::string& text) { return Json(text).text(); }

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_WIRE_H_
