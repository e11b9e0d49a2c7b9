// A Redis client for the tests of TcpServer.
#pragma once

#include <hiredis/hiredis.h>

#include <memory>
#include <string>
#include <vector>

namespace holdfast::tcp::test {

// A blocking hiredis client that formats replies as text: "OK", "(nil)", ":1", "-ERR ...".
class Client {
 public:
  explicit Client(std::uint16_t port) : context_(redisConnect("127.0.0.1", port)) {
    redisSetTimeout(context_, {20, 0});
  }
  ~Client() { redisFree(context_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  std::string call(const std::vector<std::string>& input) {
    std::vector<const char*> data;
    std::vector<std::size_t> sizes;
    for (const auto& word : input) {
      data.push_back(word.data());
      sizes.push_back(word.size());
    }
    auto* const reply = static_cast<redisReply*>(
        redisCommandArgv(context_, static_cast<int>(input.size()), data.data(), sizes.data()));
    if (reply == nullptr) return std::string("lost: ") + context_->errstr;
    const std::string text = show(*reply);
    freeReplyObject(reply);
    return text;
  }

 private:
  static std::string show(const redisReply& reply) {
    switch (reply.type) {
      case REDIS_REPLY_NIL:
        return "(nil)";
      case REDIS_REPLY_INTEGER:
        return ":" + std::to_string(reply.integer);
      case REDIS_REPLY_ERROR:
        return "-" + std::string(reply.str, reply.len);
      case REDIS_REPLY_ARRAY:
        return "(" + std::to_string(reply.elements) + " elements)";
      default:
        return {reply.str, reply.len};
    }
  }
  redisContext* context_;
};

}  // namespace holdfast::tcp::test
