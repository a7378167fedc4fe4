// The client's side of RESP, as far as tests need it.
#ifndef VIGIL_TESTS_REDIS_REPLIES_H_
#define VIGIL_TESTS_REDIS_REPLIES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::redis {

// Also a reply that is an array of bulk strings.
inline std::string EncodeCommand(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words)
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return bytes;
}

// Of the reply at the front of `bytes`; 0 if it is not complete.
inline size_t ReplySize(std::string_view bytes) {
  size_t at = 0;
  for (long missing = 1; missing > 0; --missing) {
    const size_t end = bytes.find("\r\n", at);
    if (end == std::string_view::npos) return 0;
    const char type = bytes[at];
    const bool sized = std::string_view("$=*~>%").find(type) != std::string_view::npos;
    const long size = sized ? std::stol(std::string(bytes.substr(at + 1, end - at))) : -1;
    at = end + 2;
    if (size < 0) continue;
    if (type == '$' || type == '=') {
      at += static_cast<size_t>(size) + 2;
    } else {
      missing += type == '%' ? 2 * size : size;
    }
  }
  return at <= bytes.size() ? at : 0;
}

inline std::string TakeReply(std::string& bytes) {
  std::string reply = bytes.substr(0, ReplySize(bytes));
  bytes.erase(0, reply.size());
  return reply;
}

// Of an aggregate.
inline std::vector<std::string> ElementsOf(std::string_view reply) {
  reply.remove_prefix(reply.find('\n') + 1);
  std::vector<std::string> elements;
  while (const size_t size = ReplySize(reply)) {
    elements.emplace_back(reply.substr(0, size));
    reply.remove_prefix(size);
  }
  return elements;
}

// What a bulk string holds.
inline std::string BulkOf(const std::string& reply) {
  const size_t begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_REPLIES_H_
