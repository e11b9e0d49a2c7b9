#include "scenarios/src/traffic/process_tap.h"

#include <re2/re2.h>

#include <algorithm>
#include <tuple>

#include "reports/history/history.h"
#include "scenarios/src/traffic/secrets.h"

namespace holdfast::traffic {
namespace {

Answer redis_answer(std::string reply) {
  static const RE2 null(R"(^(\$-1|\*-1|_)\r\n)"), framing(R"(^[+:]|[$*%]\d+\r\n|\r\n$)"),
      gap("\r\n");
  const bool has_failed = reply.starts_with('-'), is_queued = reply == "+QUEUED\r\n";
  RE2::Replace(&reply, null, "nil");
  RE2::GlobalReplace(&reply, framing, "");
  RE2::GlobalReplace(&reply, gap, "|");
  return {history::token_text(masked(reply)), has_failed, is_queued};
}

// Returns the arguments that could be a lock's random token.
std::vector<std::string> tokens_of(const Call& call) {
  constexpr std::size_t kShortestToken = 16;  // A time in milliseconds has 13 digits.
  if (!is_script(call) && !sets_if_absent(call)) return {};
  const std::size_t first =
      is_script(call) ? 3 + std::strtoul(call.words[2].c_str(), nullptr, 10) : 2;
  std::vector<std::string> tokens;
  for (std::size_t i = first; i < call.words.size(); ++i) {
    if (call.words[i].size() >= kShortestToken) tokens.push_back(call.words[i]);
  }
  return tokens;
}

// Returns kNever while the request waits for a reply.
Nanos idle_since(const Request& request) {
  return request.calls.empty() ? 0 : request.calls.back()->done;
}

}  // namespace

void ProcessTap::begin_step(Nanos now, int socket, const std::string& bytes) {
  now_ = now;
  cause_ = nullptr;
  if (!links_.contains(socket)) return;
  Link& link = links_[socket];
  cause_ = link.user;
  if (bytes.empty()) return;
  if (!link.is_service) return answer(link, redis_answer(bytes));

  if (!link.decoder) link.decoder = decoder_for(bytes);
  for (const Answer& one : link.decoder->received(bytes)) answer(link, one);
}

void ProcessTap::answer(Link& link, const Answer& reply) {
  if (link.unanswered.empty()) return;  // It is a published message.
  Call* call = nullptr;
  std::tie(call, cause_) = link.unanswered.front();
  link.unanswered.pop_front();
  call->done = now_;
  call->result = masked(reply.result);

  if (!reply.has_failed) link.uncommitted.push_back(call);
  link.in_transaction = reply.in_transaction;
  if (link.in_transaction) return;
  static const RE2 aborts("(?i)^(rollback|discard)");
  const bool commits = !reply.has_failed && !RE2::PartialMatch(call->text, aborts);
  for (Call* const earlier : link.uncommitted) {
    earlier->commit = commits ? call : nullptr;
    if (!link.is_service) earlier->result = call->result;  // EXEC has the replies of its commands.
  }
  link.uncommitted.clear();
}

void ProcessTap::request_read(int number, int thread) {
  for (const Request* other : open_) {
    has_event_loop_ |= other->number != 0 && other->thread == thread;
  }
  cause_ = open_.emplace_back(&traffic_.requests.emplace_back(Request{actor_, number, thread}));
}

void ProcessTap::request_answered(int number) {
  const auto request = std::ranges::find(open_, number, &Request::number);
  if (request == open_.end()) return;
  (*request)->is_open = false;
  open_.erase(request);
}

void ProcessTap::connected(int socket, int thread, const std::string& host, bool is_service) {
  Link& link = links_[socket] = {host, is_service};
  link.user = &owner(link, thread);
}

void ProcessTap::closed(int socket) {
  for (const auto& [call, request] : links_[socket].unanswered) {
    call->done = now_;
    cause_ = request;  // It has timed out.
  }
  links_.erase(socket);
}

// Tries the kinds of evidence from the strongest to the weakest.
Request& ProcessTap::owner(const Link& link, int thread, const std::vector<std::string>& tokens) {
  if (link.in_transaction) return *link.user;
  for (Request* const request : open_) {
    const bool has_thread = request->number != 0 && request->thread == thread && !has_event_loop_;
    if (has_thread && idle_since(*request) != kNever) return *request;
  }

  // A retry, a renewal and a release repeat the token of their acquire.
  for (const std::string& token : tokens) {
    const auto known = tokens_.find(token);
    if (known != tokens_.end() && known->second->is_open) return *known->second;
  }
  if (cause_ != nullptr) return *cause_;

  // A timer has woken one of the requests that wait for nothing else.
  const auto likelihood = [&](const Request* one) {
    const bool has_thread = !one->calls.empty() && one->calls.back()->thread == thread;
    return std::tuple(idle_since(*one) != kNever, one->number != 0, has_thread,
                      link.is_service && one == link.user, idle_since(*one));
  };
  const auto woken = std::ranges::max_element(open_, {}, likelihood);
  if (woken != open_.end() && idle_since(**woken) != kNever) return **woken;
  return *open_.emplace_back(&traffic_.requests.emplace_back(Request{actor_}));
}

Call& ProcessTap::add(Call call, Request& request) {
  call.request = &request;
  call.sent = now_;
  request.calls.push_back(&traffic_.calls.emplace_back(std::move(call)));
  return traffic_.calls.back();
}

std::vector<Call*> ProcessTap::sent(int socket, int thread, const Command& command) {
  Link& link = links_.at(socket);
  std::vector<Call> calls;
  if (link.is_service) {
    if (!link.decoder) link.decoder = decoder_for(command[1]);
    for (const std::string& text : link.decoder->sent(command[1])) {
      calls.push_back(link.decoder->is_sql() ? sql_call(text) : service_call(text));
    }
  } else {
    calls.push_back(redis_call(command));
  }

  const auto tokens = calls.empty() ? std::vector<std::string>() : tokens_of(calls.front());
  link.user = &owner(link, thread, tokens);
  if (cause_ == nullptr) cause_ = link.user;
  for (const std::string& token : tokens) tokens_[token] = link.user;

  std::vector<Call*> added;
  for (Call& call : calls) {
    call.host = link.host;
    call.thread = thread;
    added.push_back(&add(std::move(call), *link.user));
    link.unanswered.emplace_back(added.back(), link.user);
  }
  return added;
}

Call& ProcessTap::printed(const std::string& name, const std::string& line,
                          const std::string& job) {
  return add({.kind = Call::Kind::line, .text = line, .name = name, .done = now_, .result = job},
             owner({}, 0));
}

}  // namespace holdfast::traffic
