// Base64, in which the simulation protocol of drivers carries bytes.
#pragma once

#include <boost/beast/core/detail/base64.hpp>
#include <stdexcept>
#include <string>

namespace holdfast::runtime {

inline std::string to_base64(const std::string& bytes) {
  namespace base64 = boost::beast::detail::base64;
  std::string text(base64::encoded_size(bytes.size()), '\0');
  base64::encode(text.data(), bytes.data(), bytes.size());
  return text;
}

// Throws std::invalid_argument if `text` is not base64.
inline std::string from_base64(const std::string& text) {
  std::string bytes(text.size(), '\0');
  bytes.resize(boost::beast::detail::base64::decode(bytes.data(), text.data(), text.size()).first);
  if (to_base64(bytes) != text) throw std::invalid_argument("\"bytes\" is not base64");
  return bytes;
}

}  // namespace holdfast::runtime
