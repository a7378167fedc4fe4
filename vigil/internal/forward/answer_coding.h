// Encodes and decodes a ForwardAnswer. The master sends the same encoding on the stream of
// forwarded writes, and as an attachment to a message of the replication stream.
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
// Returns nullopt if `bytes` is not an encoded answer.
std::optional<ForwardAnswer> DecodeAnswer(std::string_view bytes);

// Encodes `answer` together with the session whose writes it answers. The session is needed because
// any sender can name any replica in its batch, and so direct the answer to that replica.
std::string EncodeAttachment(const SessionId& session, const ForwardAnswer& answer);
// Returns nullopt if `bytes` is not an encoded attachment, or if it is for another session.
std::optional<ForwardAnswer> DecodeAttachment(const SessionId& session, std::string_view bytes);

// The enum fields of a ForwardReply, as the integers that are sent on the wire.
struct ReplyCodes {
  uint32_t kind = 0;
  uint32_t code = 0;
  uint32_t reason = 0;
  uint32_t level = 0;
  int32_t replicas = 0;
  bool in_sync = false;

  static ReplyCodes Of(const ForwardReply& reply);
  // Stores these values in `reply`, with `message` as the message of its status. Returns false if a
  // value is out of range.
  bool ReadInto(ForwardReply& reply, std::string_view message) const;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_ANSWER_CODING_H_
