#include "lockcore/src/redis/sentinels.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace holdfast {

namespace {

constexpr std::string_view kSwitch = "+switch-master";

// All of `text` as a number.
template <class Number>
std::optional<Number> number(const std::string& text) {
  Number value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

// Of the names and values that a Sentinel tells of a master; nothing when it tells none.
std::optional<std::uint64_t> config_epoch(const Reply& fields) {
  for (std::size_t at = 0; at + 1 < fields.elements.size(); at += 2) {
    if (fields.elements[at].text != "config-epoch") continue;
    return number<std::uint64_t>(fields.elements[at + 1].text);
  }
  return std::nullopt;
}

}  // namespace

Sentinels::Sentinels(Env& env, const Endpoint& master)
    : env_(env), master_(master.name), by_tls_(master.tls) {
  for (const Endpoint& endpoint : master.sentinels) {
    all_.push_back(std::make_unique<Sentinel>(*this, endpoint));
  }
}

Sentinels::~Sentinels() {
  for (const auto& sentinel : all_) {
    if (sentinel->hints) sentinel->hints->listen(nullptr);
  }
}

void Sentinels::open(Sentinel& sentinel) {
  if (sentinel.commands != nullptr) return;
  sentinel.commands = env_.connect(sentinel.endpoint, Role::commands);
  sentinel.hints = env_.connect(sentinel.endpoint, Role::subscriber);
  sentinel.hints->listen(&sentinel);
}

Task<Sentinels::Answer> Sentinels::ask(std::shared_ptr<Sentinels> sentinels, Duration patience,
                                       std::size_t most) {
  std::vector<Sentinel*> turn;
  for (const auto& sentinel : sentinels->all_) {
    sentinels->open(*sentinel);
    turn.push_back(sentinel.get());
  }
  turn.resize(std::min(most, turn.size()));
  Answer older;
  std::string why_not;
  std::size_t refusing = 0;  // for good
  std::string refusal;
  for (Sentinel* const sentinel : turn) {
    std::vector<Command> questions;
    questions.push_back({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", sentinels->master_});
    questions.push_back({"SENTINEL", "MASTER", sentinels->master_});
    const Instant until = sentinels->env_.now() + patience;
    LateReply nobody;
    const auto results =
        co_await Pipeline(*sentinel->commands, std::move(questions), until, std::move(nobody));
    Answer its = sentinels->read(*sentinel, results);
    if (its.master && !its.outdated) {
      sentinels->prefer(*sentinel);
      co_return its;
    }
    if (its.master && (!older.master || its.epoch > older.epoch)) older = its;
    if (const std::string& said = results[0].reply.text; is_permanent_error(said)) {
      ++refusing;
      refusal = said + " (said by " + sentinel->endpoint.name + ")";
    }
    if (!why_not.empty()) why_not += "; ";
    why_not += its.why_not;
  }
  // Another is asked first the next time.
  if (most == 1) {
    std::rotate(sentinels->all_.begin(), sentinels->all_.begin() + 1, sentinels->all_.end());
  }
  if (refusing == sentinels->all_.size()) {
    older.why_not = std::move(refusal);
  } else if (!older.master) {
    older.why_not = "no sentinel names the master '" + sentinels->master_ + "': " + why_not;
  }
  co_return older;
}

Sentinels::Answer Sentinels::read(const Sentinel& sentinel,
                                  const std::vector<CallResult>& results) {
  Answer answer;
  const Reply& address = results[0].reply;
  const std::string& its_name = sentinel.endpoint.name;
  if (!results[0].answered()) {
    answer.why_not = its_name + ": " + address.text;
  } else if (address.is_nil()) {
    answer.why_not = its_name + " knows no master of that name";
  } else {
    const bool pair = address.elements.size() == 2;
    const auto port = pair ? number<std::uint16_t>(address.elements[1].text) : std::nullopt;
    if (!port || address.elements[0].text.empty()) {
      answer.why_not = its_name + " answers what is no address";
    } else {
      const std::string& host = address.elements[0].text;
      answer.master = Endpoint{.name = host, .host = host, .port = *port, .tls = by_tls_};
      answer.epoch = config_epoch(results[1].reply).value_or(epoch_);
      answer.outdated = answer.epoch < epoch_;
    }
  }
  return answer;
}

void Sentinels::prefer(const Sentinel& sentinel) {
  const auto it = std::find_if(all_.begin(), all_.end(),
                               [&](const auto& one) { return one.get() == &sentinel; });
  std::rotate(all_.begin(), it, it + 1);
}

void Sentinels::hint(const Follower& knows) {
  for (Follower* const follower : followers_) {
    if (follower != &knows) follower->hinted();
  }
}

// "<name> <old host> <old port> <new host> <new port>". Whoever says it is asked first.
void Sentinels::heard_switch(const Sentinel& sentinel, std::string_view text) {
  if (text.substr(0, text.find(' ')) != master_) return;
  prefer(sentinel);
  for (Follower* const follower : followers_) follower->hinted();
}

void Sentinels::Sentinel::connected() { hints->send_pubsub({"SUBSCRIBE", kSwitch}); }

void Sentinels::Sentinel::pushed(const Reply& message) {
  if (message.elements.size() < 3 || message.elements[1].text != kSwitch) return;
  if (message.elements[0].text == "message") group.heard_switch(*this, message.elements[2].text);
}

}  // namespace holdfast
