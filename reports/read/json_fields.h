// Reads lines of text and typed JSON fields. Invalid input throws FormatError.
#pragma once

#include <fmt/format.h>

#include <concepts>
#include <cstdint>
#include <deque>
#include <istream>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <utility>

namespace holdfast::report {

using Json = nlohmann::json;

// The code that catches this error adds the file position.
struct FormatError : std::runtime_error {
  template <typename... Args>
  explicit FormatError(fmt::format_string<Args...> format, Args&&... args)
      : std::runtime_error(fmt::format(format, std::forward<Args>(args)...)) {}
};

struct LineReader {
  std::istream& in;
  std::string text = {};
  std::uint32_t number = 0;            // From 1.
  std::deque<std::string> ahead = {};  // The lines that peek() has read.

  // Returns the current line and up to `count` more, without advancing.
  std::string peek(std::size_t count) {
    for (std::string line; ahead.size() < count && std::getline(in, line);) {
      ahead.push_back(std::move(line));
    }
    std::string all = text;
    for (const std::string& line : ahead) all.append("\n").append(line);
    return all;
  }

  // Advances to the next line that is not blank. Returns false at the end of the input.
  bool next() {
    while (!ahead.empty() || std::getline(in, text)) {
      if (!ahead.empty()) {
        text = std::move(ahead.front());
        ahead.pop_front();
      }
      ++number;
      if (text.find_first_not_of(" \t\r") != std::string::npos) return true;
    }
    if (in.bad()) throw FormatError("cannot be read");
    text.clear();
    return false;
  }
  Json json() const {
    Json object = Json::parse(text, nullptr, false);
    if (!object.is_object()) throw FormatError("expected one complete JSON object per line");
    return object;
  }
};

// Converts `json` to a string, a boolean, a number or a container of those.
template <typename Value>
Value value_of(const Json& json, const char* key) {
  const auto expect = [key](bool valid, const char* type) {
    if (!valid) throw FormatError("\"{}\" is not {}", key, type);
  };
  if constexpr (std::same_as<Value, std::string>) {
    expect(json.is_string(), "a string");
  } else if constexpr (std::same_as<Value, bool>) {
    expect(json.is_boolean(), "true or false");
  } else if constexpr (std::floating_point<Value>) {
    expect(json.is_number(), "a number");
  } else if constexpr (std::integral<Value>) {
    expect(json.is_number_unsigned()
               ? std::in_range<Value>(json.get<std::uint64_t>())
               : json.is_number_integer() && std::in_range<Value>(json.get<std::int64_t>()),
           "an integer or is out of range");
  } else {
    expect(json.is_array(), "an array");
    for (const Json& element : json) value_of<typename Value::value_type>(element, key);
  }
  return json.get<Value>();
}

inline const Json& required_field(const Json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end()) throw FormatError("expected the field \"{}\"", key);
  return *found;
}

template <typename Value>
void read_required(const Json& object, const char* key, Value& to) {
  to = value_of<Value>(required_field(object, key), key);
}

// Leaves `to` unchanged if the field is missing.
void read_field(const Json& object, const char* key, auto& to) {
  if (object.contains(key)) read_required(object, key, to);
}

// Calls `read` for each object in an array. Prefixes errors with the object's index.
void for_each_object(const Json& object, const char* key, auto read) {
  const Json& array = required_field(object, key);
  if (!array.is_array()) throw FormatError("\"{}\" is not an array", key);
  for (std::size_t i = 0; i < array.size(); ++i) {
    if (!array[i].is_object()) throw FormatError("\"{}\" is not an array of objects", key);
    try {
      read(array[i]);
    } catch (const FormatError& bad) {
      throw FormatError("{}[{}]: {}", key, i, bad.what());
    }
  }
}

// Returns the position of `word` in `words`, as an enumerator.
template <typename Enum>
Enum enum_of(const std::string& word, const auto& words, const char* key) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i] == word) return static_cast<Enum>(i);
  }
  throw FormatError("unknown {} \"{}\"", key, word);
}

}  // namespace holdfast::report
