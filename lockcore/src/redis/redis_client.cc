#include <algorithm>
#include <array>

#include <holdfast/redis_client.h>

namespace holdfast {

namespace {

// Redis raises these before executing a command (processCommand) or at a script's first write. A
// script that has already written is allowed to continue.
constexpr std::array<std::string_view, 15> kNeverExecuted = {
    "NOSCRIPT", "LOADING", "READONLY",   "BUSY",        "MOVED",
    "ASK",      "NOAUTH",  "WRONGPASS",  "CLUSTERDOWN", "MASTERDOWN",
    "OOM",      "MISCONF", "NOREPLICAS", "TRYAGAIN",    "CROSSSLOT"};

// These imply that nothing was written, unless they come from inside a script.
constexpr std::array<std::string_view, 3> kNotExecutedOutsideScripts = {"ERR", "WRONGTYPE",
                                                                        "NOPERM"};

constexpr std::array<std::string_view, 2> kPermanentErrors = {"NOAUTH", "WRONGPASS"};
// Redis replies with this prefix if it receives AUTH but has no password configured.
constexpr std::string_view kNoPasswordConfigured = "ERR AUTH ";

// Typical errors from a demoted master, or from one whose replicas follow a new master.
constexpr std::array<std::string_view, 5> kFailoverErrors = {"READONLY", "MASTERDOWN", "LOADING",
                                                             "UNBLOCKED", "NOREPLICAS"};

// Both Redis 6.2 and Redis 7 include the script location in an error raised by a script.
bool from_running_script(std::string_view text) {
  return text.find("@user_script:") != std::string_view::npos;
}

// Strips the prefix that Redis 6.2 puts before the error code of a rejected write:
// "ERR Error running script (call to f_<sha1>): @user_script:2: @user_script: 2: -OOM command ..."
void unwrap_script_error(std::string& text) {
  if (!text.starts_with("ERR Error running script ")) return;
  const std::size_t hidden = text.find(": -");
  if (hidden != std::string::npos) text.erase(0, hidden + 3);
}

template <std::size_t kSize>
bool contains(const std::array<std::string_view, kSize>& codes, std::string_view code) {
  return std::find(codes.begin(), codes.end(), code) != codes.end();
}

}  // namespace

bool is_redis_error(std::string_view text) {
  return text.size() > 1 && text[0] >= 'A' && text[0] <= 'Z' && text[1] >= 'A' && text[1] <= 'Z';
}

bool is_access_denied(std::string_view text) {
  // The last two texts are ACL errors from inside a script: before Redis 7.2, and since then.
  return text.starts_with("NOPERM") || text.starts_with("ERR unknown command") ||
         text.find("The user executing the script can't") != text.npos ||
         text.starts_with("ERR ACL failure in script");
}

bool is_permanent_error(std::string_view text) {
  return contains(kPermanentErrors, text.substr(0, text.find(' '))) ||
         text.starts_with(kNoPasswordConfigured) || text.starts_with("ERR DB index") ||
         text.starts_with("ERR SELECT") || is_access_denied(text);
}

bool is_rejection(const Reply& reply) {
  return reply.is_error() &&
         (reply.text.starts_with("DENIED ") || reply.text.starts_with("ERR max number of clients"));
}

bool is_server_full(std::string_view error) {
  return error.find("ERR max number of clients") != std::string_view::npos;
}

bool suggests_failover(const CallResult& result) {
  if (result.answered()) return false;
  const std::string_view text = result.reply.text;
  if (!is_redis_error(text)) return result.status == ExecutionStatus::maybe_executed;
  return contains(kFailoverErrors, text.substr(0, text.find(' ')));
}

CallResult classify(Reply reply) {
  if (!reply.is_error()) return {ExecutionStatus::answered, std::move(reply)};
  const bool in_script = from_running_script(reply.text);
  unwrap_script_error(reply.text);
  const std::string_view code = std::string_view(reply.text).substr(0, reply.text.find(' '));
  const bool refused =
      contains(kNeverExecuted, code) || (contains(kNotExecutedOutsideScripts, code) && !in_script);
  return {refused ? ExecutionStatus::not_executed : ExecutionStatus::maybe_executed,
          std::move(reply)};
}

void RedisClient::watch_breaks(const std::weak_ptr<BreakListener>& listener) {
  std::erase_if(break_listeners_, [](const auto& one) { return one.expired(); });
  break_listeners_.push_back(listener);
}

void RedisClient::report_break() const {
  for (const auto& one : break_listeners_) {
    if (const auto listener = one.lock()) listener->on_break();
  }
}

}  // namespace holdfast
