#include "vigil/internal/dashboard/wire.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <functional>

#include "engine/base/escaping.h"

namespace vigil::dashboard {

struct Json::Content {
  google::protobuf::Value value;
  std::vector<std::string> field_names;
};

Json::Json(Content content) : content_(std::make_shared<const Content>(std::move(content))) {}

Json::Json() {
  Content content;
  content.value.set_null_value(google::protobuf::NULL_VALUE);
  *this = Json(std::move(content));
}

Json::Json(const std::string& text) {
  Content content;
  content.value.set_string_value(AsUtf8(text));
  *this = Json(std::move(content));
}

Json Json::Number(double number) {
  Content content;
  content.value.set_number_value(number);
  return Json(std::move(content));
}

Json Json::Object(std::initializer_list<std::pair<const char*, Json>> fields) {
  Content content;
  auto& by_name = *content.value.mutable_struct_value()->mutable_fields();
  for (const auto& [name, field] : fields)
    by_name[content.field_names.emplace_back(name)] = field.content_->value;
  return Json(std::move(content));
}

Json Json::List(const std::vector<Json>& items) {
  Content content;
  google::protobuf::ListValue& list = *content.value.mutable_list_value();
  for (const Json& item : items) *list.add_values() = item.content_->value;
  return Json(std::move(content));
}

Json Json::FieldNames() const { return Array(content_->field_names, std::identity()); }

std::string Json::text() const {
  std::string json;
  return google::protobuf::util::MessageToJsonString(content_->value, &json).ok() ? json : "null";
}

}  // namespace vigil::dashboard
