#include "scenarios/src/traffic/process_tap.h"

#include <re2/re2.h>

#include <algorithm>
#include <tuple>

namespace holdfast::traffic {
namespace {

Answer redis_answer(std::string reply) {
  static const RE2 null(R"(^(\$-1|\*-1|_)\r\n)"), framing(R"(^[+:]|[$*%]\d+\r\n|\r\n$)"),
      gap("\r\n");
  const bool has_failed = reply.starts_with('-'), is_queued = reply == "+QUEUED\r\n";
  RE2::Replace(&reply, null, "nil");
  RE2::GlobalReplace(&reply, framing, "");
  RE2::GlobalReplace(&reply, gap, "|");
  return {value_text(reply), has_failed, is_queued};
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

// Returns when the request's last call finished, or kNever while it waits for a reply.
Nanos idle_since(const Request& request) {
  return request.calls.empty() ? 0 : request.calls.back()->done;
}

// Returns the request's first call that does more than set up a connection to Redis, or null.
const Call* first_call(const Request& request) {
  const auto found =
      std::ranges::find_if(request.calls, [](const Call* one) { return !one->shape.empty(); });
  return found == request.calls.end() ? nullptr : *found;
}

// Returns true if the request's last call may be an acquire that failed.
bool was_refused(const Request& request) {
  const Call* const last = request.calls.empty() ? nullptr : request.calls.back();
  return last != nullptr && (sets_if_absent(*last) || is_script(*last)) &&
         last->changed_keys.empty();
}

bool is_unstarted(const Request& request) {
  return request.number != 0 && request.is_open && first_call(request) == nullptr;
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
  if (link.unanswered.empty()) {  // It is a published message.
    cause_ = nullptr;
    return;
  }
  Call* call = nullptr;
  std::tie(call, cause_) = link.unanswered.front();
  link.unanswered.pop_front();
  call->done = now_;
  call->result = reply.result;
  call->columns = reply.columns;

  if (!reply.has_failed) link.uncommitted.push_back(call);
  link.in_transaction = reply.in_transaction;
  if (link.in_transaction) return;
  static const RE2 aborts("(?i)^(rollback|discard)");
  const bool commits = !reply.has_failed && !RE2::PartialMatch(call->exact, aborts);
  for (Call* const earlier : link.uncommitted) {
    earlier->commit = commits ? call : nullptr;
    if (!link.is_service) earlier->result = call->result;  // EXEC has the replies of its commands.
  }
  link.uncommitted.clear();
}

void ProcessTap::request_read(int number, int thread) {
  readers_.insert(thread);
  for (const Request* other : open_) {
    has_event_loop_ |= other->number != 0 && other->thread == thread;
  }
  open_.push_back(&traffic_.requests.emplace_back(Request{actor_, number, thread, now_}));
  if (cause_ == nullptr || cause_->thread != thread || !is_unstarted(*cause_)) {
    cause_ = open_.back();
  }
}

// Returns the oldest request of the same thread whose handler has not sent anything, or null.
Request* ProcessTap::next_in_loop(const Request& request) const {
  const auto next = std::ranges::find_if(open_, [&](const Request* one) {
    return one->thread == request.thread && is_unstarted(*one);
  });
  return next == open_.end() ? nullptr : *next;
}

// Detects that an event loop has moved on to the next request's handler: `call` looks like the
// first call of the current request. The retry of a refused acquire looks the same, but it follows
// a timer, and so comes in a step without a `cause_`.
void ProcessTap::notice_next_handler(const Call& call) {
  const Call* const first = cause_ == nullptr ? nullptr : first_call(*cause_);
  if (first == nullptr || first->shape != call.shape) return;
  if (Request* const next = next_in_loop(*cause_)) cause_ = next;
}

void ProcessTap::request_answered(int number) {
  const auto request = std::ranges::find(open_, number, &Request::number);
  if (request == open_.end()) return;
  (*request)->is_open = false;
  Request* const next = next_in_loop(**request);
  if (next != nullptr && (cause_ == nullptr || cause_ == *request)) cause_ = next;
  open_.erase(request);
}

void ProcessTap::connected(int socket, int thread, const std::string& host, bool is_service) {
  Link& link = links_[socket] = {host, is_service};
  link.user = &owner(link, thread);
}

void ProcessTap::closed(int socket) {
  for (const auto& [call, request] : links_[socket].unanswered) {
    call->done = now_;
    cause_ = request;  // The request's call has timed out.
  }
  links_.erase(socket);
}

// Returns the request that has this thread to itself, unless it waits for a reply. Returns null if
// there is none.
Request* ProcessTap::request_of(int thread) const {
  for (Request* const request : open_) {
    if (request->number == 0 || request->thread != thread || has_event_loop_) continue;
    const bool waits =
        idle_since(*request) == kNever && readers_.contains(request->calls.back()->thread);
    if (!waits) return request;
  }
  return nullptr;
}

// Returns `likeliest`. If the current step may have woken other requests instead, marks them all. A
// timer can wake any request that awaits no reply. So can a reply, by freeing a pooled connection
// or a mutex, unless that request only sleeps between two attempts to acquire.
Request& ProcessTap::doubted(Request& likeliest) {
  if (likeliest.read_at == now_) return likeliest;
  for (Request* const other : open_) {
    const bool is_idle =
        other->number != 0 && other->read_at < now_ && idle_since(*other) != kNever;
    if (other == &likeliest || !is_idle || (cause_ != nullptr && was_refused(*other))) continue;
    other->is_guessed = likeliest.is_guessed = true;
  }
  return likeliest;
}

// Returns the request on whose behalf `thread` sends on `link`. Tries the strongest evidence first.
Request& ProcessTap::owner(const Link& link, int thread, const std::vector<std::string>& tokens) {
  if (link.in_transaction) return *link.user;
  if (Request* const of_thread = request_of(thread)) return *of_thread;

  // A retry, a renewal and a release repeat the token of their acquire.
  for (const std::string& token : tokens) {
    const auto known = tokens_.find(token);
    if (known != tokens_.end() && known->second->is_open) return *known->second;
  }

  // A request that has its own thread may go on after its response, as to close its connection.
  const bool cleans_up =
      cause_ != nullptr && !cause_->is_open && cause_->thread == thread && !has_event_loop_;
  if (cause_ != nullptr) return cleans_up ? *cause_ : doubted(*cause_);

  // No input began this step, so a timer did. Pick the likeliest request that awaits no reply.
  const auto likelihood = [&](const Request* one) {
    const bool has_thread = !one->calls.empty() && one->calls.back()->thread == thread;
    return std::tuple(idle_since(*one) != kNever, one->number != 0, has_thread,
                      link.is_service && one == link.user, idle_since(*one));
  };
  const auto woken = std::ranges::max_element(open_, {}, likelihood);
  if (woken != open_.end() && idle_since(**woken) != kNever) return doubted(**woken);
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
  const bool has_known_token = std::ranges::any_of(tokens, [this](const std::string& token) {
    return tokens_.contains(token) && tokens_[token]->is_open;
  });
  if (!calls.empty() && !link.in_transaction && !has_known_token) {
    notice_next_handler(calls.front());
  }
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
