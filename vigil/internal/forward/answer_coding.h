// A ForwardAnswer as bytes. The same bytes travel on the stream of forwarded writes, and as the
// attachment of a message of the log.
//
// Pure.
#ifndef VIGIL_INTERNAL_FORWARD_ANSWER_CODING_H_
#define VIGIL_INTERNAL_FORWARD_ANSWER_CODING_H_

#include <optional>
#include <string>
#include <string_view>

#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

std::string EncodeAnswer(const ForwardAnswer& answer);
// Nullopt: `bytes` is not one.
std::optional<ForwardAnswer> DecodeAnswer(std::string_view bytes);

// Any writer may name a replica. So an attachment says whose writes it answers.
std::string EncodeAttachment(const SessionId& session, const ForwardAnswer& answer);
// Nullopt: `bytes` is not one, or is for another session.
std::optional<ForwardAnswer> DecodeAttachment(const SessionId& session, std::string_view bytes);

// The enumerations of a reply, as they are sent.
struct ReplyCodes {
  uint32_t kind = 0;
  uint32_t code = 0;
  uint32_t reason = 0;
  uint32_t level = 0;
  int32_t replicas = 0;

  static ReplyCodes Of(const ForwardReply& reply);
  // False: one of them means nothing. `message` is that of the status.
  bool ReadInto(ForwardReply& reply, std::string_view message) const;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_ANSWER_CODING_H_
