#include "lockcore/src/redis/sentinels.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

constexpr std::string_view kSwitch = "+switch-master";

// Parses the whole of `text` as a number.
template <class Number>
std::optional<Number> parse_number(const std::string& text) {
  Number value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

// Extracts config-epoch from a SENTINEL MASTER reply.
std::optional<std::uint64_t> config_epoch(const Reply& fields) {
  for (std::size_t at = 0; at + 1 < fields.elements.size(); at += 2) {
    if (fields.elements[at].text != "config-epoch") continue;
    return parse_number<std::uint64_t>(fields.elements[at + 1].text);
  }
  return std::nullopt;
}

}  // namespace

Sentinels::Sentinels(Env& env, const Endpoint& master) : env_(env), master_(master) {
  for (const Endpoint& endpoint : master.sentinels) {
    all_.push_back(std::make_unique<Sentinel>(*this, endpoint));
  }
}

Sentinels::~Sentinels() {
  for (const auto& sentinel : all_) {
    if (sentinel->pubsub) sentinel->pubsub->listen(nullptr);
  }
}

void Sentinels::open(Sentinel& sentinel) {
  if (sentinel.commands != nullptr) return;
  sentinel.commands = env_.connect(sentinel.endpoint, Role::commands);
  sentinel.pubsub = env_.connect(sentinel.endpoint, Role::subscriber);
  sentinel.pubsub->listen(&sentinel);
}

Task<Sentinels::Result> Sentinels::find_master(std::shared_ptr<Sentinels> sentinels,
                                               Duration timeout, std::size_t limit) {
  std::vector<Sentinel*> order;
  for (const auto& sentinel : sentinels->all_) {
    sentinels->open(*sentinel);
    order.push_back(sentinel.get());
  }
  order.resize(std::min(limit, order.size()));
  Result fallback;
  std::string error;
  std::size_t permanent_errors = 0;
  std::string permanent_error;
  for (Sentinel* const sentinel : order) {
    std::vector<Command> queries;
    queries.push_back({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", sentinels->master_.name});
    queries.push_back({"SENTINEL", "MASTER", sentinels->master_.name});
    const Instant until = sentinels->env_.now() + timeout;
    LateReply ignore_late;
    const auto results =
        co_await Pipeline(*sentinel->commands, std::move(queries), until, std::move(ignore_late));
    Result result = sentinels->parse(*sentinel, results);
    if (result.master && !result.outdated) {
      sentinels->prefer(*sentinel);
      co_return result;
    }
    if (result.master && (!fallback.master || result.epoch > fallback.epoch)) fallback = result;
    if (const std::string& text = results[0].reply.text; is_permanent_error(text)) {
      ++permanent_errors;
      permanent_error = text + " (from " + sentinel->endpoint.name + ")";
    }
    if (!error.empty()) error += "; ";
    error += result.error;
  }
  // Start with a different Sentinel next time.
  if (limit == 1) {
    std::rotate(sentinels->all_.begin(), sentinels->all_.begin() + 1, sentinels->all_.end());
  }
  if (permanent_errors == sentinels->all_.size()) {
    fallback.error = std::move(permanent_error);
  } else if (!fallback.master) {
    fallback.error = "no Sentinel reported the master '" + sentinels->master_.name + "': " + error;
  }
  co_return fallback;
}

Sentinels::Result Sentinels::parse(const Sentinel& sentinel,
                                   const std::vector<CallResult>& results) {
  const Reply& address = results[0].reply;
  const std::string& name = sentinel.endpoint.name;
  if (!results[0].answered()) return {.error = name + ": " + address.text};
  if (address.is_nil()) return {.error = name + " does not monitor a master with that name"};

  const bool pair = address.elements.size() == 2;
  const auto port = pair ? parse_number<std::uint16_t>(address.elements[1].text) : std::nullopt;
  if (!port || address.elements[0].text.empty()) {
    return {.error = name + " returned an invalid address"};
  }

  Result result{discovered_endpoint(master_, address.elements[0].text, *port)};
  result.epoch = config_epoch(results[1].reply).value_or(epoch_);
  result.outdated = result.epoch < epoch_;
  return result;
}

void Sentinels::accept(const Result& result) {
  epoch_ = result.epoch;
  accepted_ = result.master;
}

std::optional<Endpoint> Sentinels::master_in_use() const {
  for (const Follower* const follower : followers_) {
    if (accepted_ && follower->is_connected_to(*accepted_)) return accepted_;
  }
  return std::nullopt;
}

void Sentinels::prefer(const Sentinel& sentinel) {
  const auto it = std::find_if(all_.begin(), all_.end(),
                               [&](const auto& one) { return one.get() == &sentinel; });
  std::rotate(all_.begin(), it, it + 1);
}

void Sentinels::notify_followers(const Follower& source) {
  for (Follower* const follower : followers_) {
    if (follower != &source) follower->on_failover_hint();
  }
}

// Handles a +switch-master message: "<name> <old host> <old port> <new host> <new port>". The
// Sentinel that published it is queried first from now on.
void Sentinels::on_switch_master(const Sentinel& sentinel, std::string_view text) {
  if (text.substr(0, text.find(' ')) != master_.name) return;
  prefer(sentinel);
  for (Follower* const follower : followers_) follower->on_failover_hint();
}

void Sentinels::Sentinel::connected() { pubsub->send_pubsub({"SUBSCRIBE", kSwitch}); }

void Sentinels::Sentinel::pushed(const Reply& message) {
  if (message.elements.size() < 3 || message.elements[1].text != kSwitch) return;
  if (message.elements[0].text == "message") {
    group.on_switch_master(*this, message.elements[2].text);
  }
}

}  // namespace holdfast
