#include "sim/redis/cluster/bus_message.h"

#include <holdfast/detail/assert.h>

namespace holdfast::sim::redis {
namespace {

template <class Value>
void append_bytes(std::string& bytes, const Value& value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class Value>
Value take_bytes(std::string_view& bytes) {
  Value value{};
  HOLDFAST_CHECK(bytes.size() >= sizeof value);
  bytes.remove_prefix(bytes.copy(reinterpret_cast<char*>(&value), sizeof value));
  return value;
}

template <class Sequence>
void append_sequence(std::string& bytes, const Sequence& sequence) {
  append_bytes(bytes, sequence.size());
  for (const auto& element : sequence) append_bytes(bytes, element);
}

template <class Sequence>
void take_sequence(std::string_view& bytes, Sequence& sequence) {
  sequence.resize(take_bytes<std::size_t>(bytes));
  for (auto& element : sequence) element = take_bytes<typename Sequence::value_type>(bytes);
}

}  // namespace

std::string BusMessage::serialize() const {
  std::string bytes;
  append_bytes<BusHeader>(bytes, *this);
  append_sequence(bytes, slots);
  append_sequence(bytes, gossip);
  append_sequence(bytes, channel);
  return std::move(bytes) + text;
}

BusMessage BusMessage::deserialize(std::string_view bytes) {
  BusMessage message{take_bytes<BusHeader>(bytes)};
  take_sequence(bytes, message.slots);
  take_sequence(bytes, message.gossip);
  take_sequence(bytes, message.channel);
  message.text = bytes;
  return message;
}

}  // namespace holdfast::sim::redis
