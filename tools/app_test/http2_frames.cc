#include "tools/app_test/http2_frames.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <new>

namespace quorate::tools::app_test {
namespace {

constexpr std::size_t kHttp2HeadBytes = 9;

std::string_view WithoutPadding(const Http2Frame& frame) {
  std::string_view payload = frame.payload;
  if ((frame.flags & NGHTTP2_FLAG_PADDED) == 0 || payload.empty()) return payload;
  const std::size_t padding = LoadBigEndian(payload.substr(0, 1));
  payload.remove_prefix(1);
  payload.remove_suffix(std::min(padding, payload.size()));
  return payload;
}

std::string_view View(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace

std::uint32_t LoadBigEndian(std::string_view bytes) {
  std::uint32_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::string BigEndian(std::size_t number, std::size_t bytes) {
  std::string text(bytes, '\0');
  for (; bytes-- > 0; number >>= 8) text[bytes] = static_cast<char>(number);
  return text;
}

std::string Http2Frame::Encode() const {
  return BigEndian(payload.size(), 3) + BigEndian(type, 1) + BigEndian(flags, 1) +
         BigEndian(stream, 4) + payload;
}

void ForEachHttp2Frame(const testing::internal::Socket& from, std::string buffer,
                       const std::function<bool(Http2Frame&)>& each) {
  do {
    std::string_view rest = buffer;
    while (rest.size() >= kHttp2HeadBytes) {
      const std::size_t size = LoadBigEndian(rest.substr(0, 3));
      if (rest.size() < kHttp2HeadBytes + size) break;
      Http2Frame frame{static_cast<std::uint8_t>(rest[3]), static_cast<std::uint8_t>(rest[4]),
                       LoadBigEndian(rest.substr(5, 4)),
                       std::string(rest.substr(kHttp2HeadBytes, size))};
      if (!each(frame)) return;
      rest.remove_prefix(kHttp2HeadBytes + size);
    }
    buffer.erase(0, buffer.size() - rest.size());
  } while (from.Receive(buffer));
}

PathDecoder::PathDecoder() : inflater_(nullptr, nghttp2_hd_inflate_del) {
  nghttp2_hd_inflater* inflater = nullptr;
  if (nghttp2_hd_inflate_new(&inflater) != 0) throw std::bad_alloc();
  inflater_.reset(inflater);
}

// The node reports a block that cannot be decoded.
std::string PathDecoder::Add(const Http2Frame& frame) {
  constexpr std::size_t kPriorityBytes = 5;
  std::string_view block =
      frame.type == NGHTTP2_HEADERS ? WithoutPadding(frame) : std::string_view(frame.payload);
  if (frame.type == NGHTTP2_HEADERS && (frame.flags & NGHTTP2_FLAG_PRIORITY) != 0) {
    block.remove_prefix(std::min(kPriorityBytes, block.size()));
  }
  const int is_last = (frame.flags & NGHTTP2_FLAG_END_HEADERS) != 0 ? 1 : 0;
  std::string path;
  for (int state = NGHTTP2_HD_INFLATE_EMIT; (state & NGHTTP2_HD_INFLATE_EMIT) != 0;) {
    nghttp2_nv field{};
    const auto used = nghttp2_hd_inflate_hd2(inflater_.get(), &field, &state,
                                             reinterpret_cast<const std::uint8_t*>(block.data()),
                                             block.size(), is_last);
    if (used < 0) return "";
    block.remove_prefix(static_cast<std::size_t>(used));
    if ((state & NGHTTP2_HD_INFLATE_EMIT) != 0 && View(field.name, field.namelen) == ":path") {
      path = View(field.value, field.valuelen);
    }
    if ((state & NGHTTP2_HD_INFLATE_FINAL) != 0) {
      nghttp2_hd_inflate_end_headers(inflater_.get());
      break;
    }
  }
  return path;
}

std::vector<MessageFinder::Message> MessageFinder::Add(const Http2Frame& frame) {
  std::vector<Message> messages;
  for (std::string_view rest = WithoutPadding(frame); !rest.empty();) {
    if (left_ == 0) {
      const std::string_view part = rest.substr(0, kGrpcPrefixBytes - prefix_.size());
      prefix_ += part;
      rest.remove_prefix(part.size());
      if (prefix_.size() < kGrpcPrefixBytes) break;
      left_ = LoadBigEndian(std::string_view(prefix_).substr(1));
      if (rest.empty() && left_ > 0) {
        left_ = 0;  // the prefix stays, and the next frame begins the contents
        break;
      }
      if (prefix_[0] == 0) messages.push_back({rest.substr(0, left_), left_ <= rest.size()});
      prefix_.clear();
    }
    const std::size_t used = std::min(left_, rest.size());
    rest.remove_prefix(used);
    left_ -= used;
  }
  return messages;
}

}  // namespace quorate::tools::app_test
