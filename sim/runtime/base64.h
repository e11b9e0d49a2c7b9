// Base64, in which the simulation protocol of drivers carries bytes.
#pragma once

#include <algorithm>
#include <boost/archive/iterators/base64_from_binary.hpp>
#include <boost/archive/iterators/binary_from_base64.hpp>
#include <boost/archive/iterators/transform_width.hpp>
#include <stdexcept>
#include <string>

namespace holdfast::runtime {

inline std::string to_base64(const std::string& bytes) {
  using namespace boost::archive::iterators;
  using Encoder = base64_from_binary<transform_width<const char*, 6, 8>>;
  std::string text(Encoder(bytes.data()), Encoder(bytes.data() + bytes.size()));
  return text.append((4 - text.size() % 4) % 4, '=');
}

// Throws std::invalid_argument if `text` is not base64.
inline std::string from_base64(const std::string& text) {
  using namespace boost::archive::iterators;
  using Decoder = transform_width<binary_from_base64<const char*>, 8, 6>;
  std::string bytes(std::min(text.find('='), text.size()) * 3 / 4, '\0');
  try {
    std::copy_n(Decoder(text.data()), bytes.size(), bytes.begin());
  } catch (const dataflow_exception&) {
    bytes.clear();
  }
  if (to_base64(bytes) != text) throw std::invalid_argument("\"bytes\" is not base64");
  return bytes;
}

}  // namespace holdfast::runtime
