#include "scenarios/src/worlds/live/backends/redis/command_connection.h"

#include <hiredis/hiredis.h>

#include <utility>
#include <vector>

#include "lockcore/src/io/reply_conversion.h"
#include "lockcore/src/io/sigpipe_guard.h"
#include "lockcore/src/io/socket_options.h"
#include "lockcore/src/io/tls.h"
#include "lockcore/src/redis/server_connection.h"

namespace holdfast::live {
namespace {

timeval to_timeval(Duration duration) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(duration);
  const auto rest = std::chrono::duration_cast<std::chrono::microseconds>(duration - seconds);
  return {static_cast<time_t>(seconds.count()), static_cast<suseconds_t>(rest.count())};
}

}  // namespace

CommandConnection::CommandConnection(Endpoint server)
    : server_(std::move(server)), context_(nullptr, redisFree) {}

bool CommandConnection::connect(Duration timeout) {
  const timeval limit = to_timeval(timeout);
  const char* const host = server_.host.c_str();
  context_.reset(server_.port == 0 ? redisConnectUnixWithTimeout(host, limit)
                                   : redisConnectWithTimeout(host, server_.port, limit));
  if (!context_ || context_->err != 0) {
    last_error_ = context_ ? context_->errstr : "out of memory";
    return false;
  }
  detail::set_socket_options(context_->fd);
  redisSetTimeout(context_.get(), limit);
  // On a blocking socket, begin() completes the TLS handshake.
  if (server_.tls && !detail::make_tls_context({})->begin(*context_, server_.host, last_error_)) {
    return false;
  }
  for (const Command& command : handshake_commands(server_)) {
    const auto reply = exchange(command);
    if (reply && reply->is_error()) last_error_ = shorten_error(reply->text);
    if (!reply || reply->is_error()) return false;
  }
  return true;
}

std::optional<Reply> CommandConnection::try_call(const Command& command, Duration timeout) {
  const detail::SigpipeGuard no_sigpipe;
  std::optional<Reply> reply;
  if (context_ || connect(timeout)) {
    redisSetTimeout(context_.get(), to_timeval(timeout));
    reply = exchange(command);
  }
  if (!reply) disconnect();
  return reply;
}

std::optional<Reply> CommandConnection::exchange(const Command& command) {
  std::vector<const char*> arguments;
  std::vector<std::size_t> lengths;
  for (std::size_t i = 0; i < command.size(); ++i) {
    arguments.push_back(command[i].data());
    lengths.push_back(command[i].size());
  }
  auto* const answer = static_cast<redisReply*>(redisCommandArgv(
      context_.get(), static_cast<int>(arguments.size()), arguments.data(), lengths.data()));
  if (answer == nullptr) {
    last_error_ = context_->errstr;
    return std::nullopt;
  }
  Reply reply = detail::convert(*answer);
  freeReplyObject(answer);
  return reply;
}

std::string info_field(std::string_view info, std::string_view field) {
  while (!info.empty()) {
    const std::string_view line = info.substr(0, info.find('\n'));
    info.remove_prefix(std::min(info.size(), line.size() + 1));
    if (line.size() <= field.size() || !line.starts_with(field) || line[field.size()] != ':') {
      continue;
    }
    std::string_view value = line.substr(field.size() + 1);
    if (value.ends_with('\r')) value.remove_suffix(1);
    return std::string(value);
  }
  return {};
}

}  // namespace holdfast::live
