// A Reply appends RESP2 or RESP3 replies to a string.
//
// A command states the logical type of its reply, such as a map, a null or a double. Reply encodes
// that type as Redis does in the connection's protocol. To write an aggregate, write its header and
// then the announced number of elements.
//
// Thread-safety: thread-compatible.
// Lifetime: the string must outlive the Reply.
#ifndef VIGIL_REDIS_RESP_REPLY_H_
#define VIGIL_REDIS_RESP_REPLY_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace vigil::redis {

class Reply {
 public:
  // `protocol` is 2 or 3. Once `out` is longer than `bytes_max`, further bulk strings are omitted,
  // so that a short command with a huge reply cannot exhaust memory. The reply is then incomplete,
  // and the caller must discard `out`.
  Reply(std::string& out, int protocol, size_t bytes_max = SIZE_MAX)
      : out_(out), protocol_(protocol), bytes_max_(bytes_max) {}

  size_t bytes_max() const { return bytes_max_; }
  int protocol() const { return protocol_; }
  void set_protocol(int protocol) { protocol_ = protocol; }

  void Ok() { out_.append("+OK\r\n"); }
  // Status() and Error() replace line breaks with spaces. An error text begins with its code, as in
  // "ERR syntax error".
  void Status(std::string_view text) { Line('+', text); }
  void Error(std::string_view text) { Line('-', text); }

  void Integer(int64_t value) { Header(':', value); }
  void Bulk(std::string_view bytes);
  void Null() { out_.append(protocol_ == 2 ? "$-1\r\n" : "_\r\n"); }
  void NullArray() { out_.append(protocol_ == 2 ? "*-1\r\n" : "_\r\n"); }
  void Bool(bool value);
  void Double(double value);
  void BigNumber(std::string_view digits);
  // Writes human-readable text, such as the output of INFO. `format` has three characters.
  void Verbatim(std::string_view text, std::string_view format = "txt");

  void Array(size_t size) { Aggregate('*', size); }
  void Set(size_t size) { Aggregate('~', size); }
  void Push(size_t size) { Aggregate('>', size); }
  void Map(size_t pairs) { Aggregate('%', protocol_ == 2 ? 2 * pairs : pairs); }
  // Writes an array of bulk strings.
  template <typename Strings = std::initializer_list<std::string_view>>
  void Bulks(const Strings& strings) {
    Array(strings.size());
    for (const auto& each : strings) Bulk(each);
  }
  // Writes one name-value pair of a map.
  void Field(std::string_view name, std::string_view text) {
    Bulk(name);
    Bulk(text);
  }
  void Field(std::string_view name, std::optional<int64_t> number) {
    Bulk(name);
    if (number) {
      Integer(*number);
    } else {
      Null();
    }
  }

  // Appends replies that are already encoded.
  void Raw(std::string_view encoded) { out_.append(encoded); }

  // Pass an earlier result of size() to Truncate() to discard what was written since then, or to
  // Since() to inspect it.
  size_t size() const { return out_.size(); }
  void Truncate(size_t size) { out_.resize(size); }
  std::string_view Since(size_t size) const { return std::string_view(out_).substr(size); }

 private:
  void Line(char type, std::string_view text);
  void Header(char type, int64_t number);
  void Aggregate(char type, size_t size) {
    Header(protocol_ == 2 ? '*' : type, static_cast<int64_t>(size));
  }

  std::string& out_;
  int protocol_;
  size_t bytes_max_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_REPLY_H_
