#include <algorithm>
#include <array>

#include <holdfast/redis_client.h>

namespace holdfast {

namespace {

// Refused before dispatch whatever follows the code (FIDELITY §7, order of checks), or at a
// script's first write: once that has written, it may write to its end (READONLY, OOM, MISCONF,
// NOREPLICAS).
constexpr std::array<std::string_view, 13> kNeverExecuted = {
    "NOSCRIPT",  "LOADING",     "READONLY",   "BUSY", "MOVED",   "ASK",       "NOAUTH",
    "WRONGPASS", "CLUSTERDOWN", "MASTERDOWN", "OOM",  "MISCONF", "NOREPLICAS"};

// Refused before dispatch, unless a script that was already running met the error.
constexpr std::array<std::string_view, 3> kNotExecutedOutsideScripts = {"ERR", "WRONGTYPE",
                                                                        "NOPERM"};

// Waiting does not help: somebody has to change a configuration.
constexpr std::array<std::string_view, 3> kForGood = {"NOAUTH", "WRONGPASS", "NOPERM"};
// "ERR AUTH <password> called without any password configured for the default user. ..."
constexpr std::string_view kNoPasswordThere = "ERR AUTH ";

// Said by servers that are no master, or one that lost its replicas: perhaps to another master.
constexpr std::array<std::string_view, 5> kOfNoMaster = {"READONLY", "MASTERDOWN", "LOADING",
                                                         "UNBLOCKED", "NOREPLICAS"};

// Redis 7 says behind the error where it happened (FID-L3), 6.2 before it.
bool from_running_script(std::string_view text) {
  return text.find("@user_script:") != std::string_view::npos;
}

// "ERR Error running script (call to f_<sha1>): @user_script:2: @user_script: 2: -OOM command ...":
// so Redis 6.2 hides the code of a refused write.
void uncover_code(std::string& text) {
  if (!text.starts_with("ERR Error running script ")) return;
  const std::size_t hidden = text.find(": -");
  if (hidden != std::string::npos) text.erase(0, hidden + 3);
}

template <std::size_t kSize>
bool among(const std::array<std::string_view, kSize>& codes, std::string_view code) {
  return std::find(codes.begin(), codes.end(), code) != codes.end();
}

}  // namespace

bool is_redis_error(std::string_view text) {
  return text.size() > 1 && text[0] >= 'A' && text[0] <= 'Z' && text[1] >= 'A' && text[1] <= 'Z';
}

bool is_permanent_error(std::string_view text) {
  return among(kForGood, text.substr(0, text.find(' '))) || text.starts_with(kNoPasswordThere);
}

bool suggests_failover(const CallResult& result) {
  if (result.answered()) return false;
  const std::string_view text = result.reply.text;
  if (!is_redis_error(text)) return result.status == ExecutionStatus::maybe_executed;
  return among(kOfNoMaster, text.substr(0, text.find(' ')));
}

CallResult classify(Reply reply) {
  if (!reply.is_error()) return {ExecutionStatus::answered, std::move(reply)};
  const bool in_script = from_running_script(reply.text);
  uncover_code(reply.text);
  const std::string_view code = std::string_view(reply.text).substr(0, reply.text.find(' '));
  const bool refused =
      among(kNeverExecuted, code) || (among(kNotExecutedOutsideScripts, code) && !in_script);
  return {refused ? ExecutionStatus::not_executed : ExecutionStatus::maybe_executed,
          std::move(reply)};
}

}  // namespace holdfast
