// Converts the Protobuf encoding of a response to its JSON form.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "src/etcd_api/json/schema.h"
#include "src/etcd_api/rpc/pieces.h"

namespace quorate::etcd_api::json {

// As in etcd, bytes are base64, 64-bit numbers are strings, and default values are omitted.
// `message` comes from a service, so its depth is trusted.
void AppendJsonMessage(std::string& out, const MessageType& type, std::string_view message);

// Converts a large message in steps, and frees its pieces on the way. The result is that of
// AppendJsonMessage(), with the fields in the order of their encoding.
class JsonSteps {
 public:
  // The usual amount of text for one step.
  static constexpr std::size_t kStepBytes = 128 << 10;

  JsonSteps(const MessageType& type, Pieces message);

  // Appends about kStepBytes of text.
  void Append(std::string& out);
  bool done() const { return open_.empty(); }
  std::size_t held_bytes() const { return held_bytes_; }

 private:
  struct OpenMessage {
    const MessageType* type;
    std::size_t end;              // as a position
    const Field* last = nullptr;  // that was written
  };

  std::string_view Rest();
  void AppendNextField(std::string& out);
  void ContinueValue(std::string& out, std::size_t text_bytes);

  Pieces pieces_;
  std::size_t held_bytes_;
  std::size_t piece_ = 0;
  std::size_t offset_ = 0;    // in that piece
  std::size_t position_ = 0;  // in the whole message
  std::vector<OpenMessage> open_;
  std::string_view value_;  // the unwritten part of a bytes field, in the current piece
};

// Adds the quotes. Invalid UTF-8 is written as \xNN.
void AppendJsonString(std::string& out, std::string_view text);

}  // namespace quorate::etcd_api::json
