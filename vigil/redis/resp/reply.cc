#include "vigil/redis/resp/reply.h"

#include <algorithm>
#include <charconv>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr size_t kNumberLineBytesMax = 24;  // Fits the type, a sign, 19 digits and CR LF.

// These two functions write to `out`, and return a pointer just past the written bytes.
char* StoreLineEnd(char* out) { return std::copy_n("\r\n", 2, out); }
[[gnu::flatten]] char* StoreHeader(char type, int64_t number, char* out) {
  *out = type;
  return StoreLineEnd(std::to_chars(out + 1, out + kNumberLineBytesMax - 2, number).ptr);
}

}  // namespace

void Reply::Line(char type, std::string_view text) {
  out_.push_back(type);
  const auto begin = static_cast<std::ptrdiff_t>(out_.size());
  out_.append(text);
  std::replace_if(
      out_.begin() + begin, out_.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  out_.append("\r\n");
}

void Reply::Header(char type, int64_t number) {
  char line[kNumberLineBytesMax];
  out_.append(line, static_cast<size_t>(StoreHeader(type, number, line) - line));
}

void Reply::Bulk(std::string_view bytes) {
  if (out_.size() > bytes_max_) return;
  // A short reply is assembled on the stack, because several appends cost more than an extra copy.
  constexpr size_t kShortBytesMax = 256;
  char reply[kNumberLineBytesMax + kShortBytesMax + 2];
  char* end = StoreHeader('$', static_cast<int64_t>(bytes.size()), reply);
  if (bytes.size() > kShortBytesMax) {
    out_.append(reply, static_cast<size_t>(end - reply)).append(bytes);
    end = reply;
  } else {
    end = std::copy(bytes.begin(), bytes.end(), end);
  }
  out_.append(reply, static_cast<size_t>(StoreLineEnd(end) - reply));
}

void Reply::Bool(bool value) {
  if (protocol_ == 2) return Integer(value);
  out_.append(value ? "#t\r\n" : "#f\r\n");
}

void Reply::Double(double value) {
  const std::string text = FormatDouble(value);
  if (protocol_ == 2) {
    Bulk(text);
  } else {
    Line(',', text);
  }
}

void Reply::BigNumber(std::string_view digits) {
  if (protocol_ == 2) {
    Bulk(digits);
  } else {
    Line('(', digits);
  }
}

void Reply::Verbatim(std::string_view text, std::string_view format) {
  if (protocol_ == 2) return Bulk(text);
  Header('=', static_cast<int64_t>(text.size() + 4));
  std::string padded(format);
  padded.resize(3, ' ');
  out_.append(padded).append(":").append(text).append("\r\n");
}

}  // namespace vigil::redis
