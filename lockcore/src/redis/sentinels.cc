#include "lockcore/src/redis/sentinels.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "lockcore/src/redis/servers.h"

namespace holdfast {

namespace {

constexpr std::string_view kSwitchChannel = "+switch-master", kNewSentinelChannel = "+sentinel";
// A Sentinel publishes this at least one tick of its timer, about 100 ms, before the promotion.
constexpr std::string_view kFailoverChannel = "+try-failover";
// Only a lost +sentinel message makes this necessary. The documented steps for removing a Sentinel
// take longer.
constexpr Duration kMembersInterval = std::chrono::seconds(10);
// Limits the connections that a wrong reply can cause. Deployments have three to seven.
constexpr std::size_t kMaxLearned = 16;
// Once a majority agrees, or all that answered before, the others get as long again, plus this much
// for the jitter of a LAN. One of them may be the leader of a failover that has just happened.
constexpr Duration kJitter = std::chrono::milliseconds(2);

}  // namespace

struct Sentinels::Sentinel final : PushListener {
  Sentinel(Sentinels& parent, Endpoint address, bool learned)
      : group(parent), endpoint(std::move(address)), is_learned(learned) {}
  Sentinel(const Sentinel&) = delete;
  Sentinel& operator=(const Sentinel&) = delete;
  ~Sentinel() {
    if (pubsub) pubsub->listen(nullptr);
  }

  void open() {
    if (commands != nullptr) return;
    commands = group.env_.connect(endpoint, Role::exclusive);
    pubsub = group.env_.connect(endpoint, Role::subscriber);
    pubsub->listen(this);
  }
  void connected() override {
    pubsub->send_pubsub({"SUBSCRIBE", kSwitchChannel});
    pubsub->send_pubsub({"SUBSCRIBE", kNewSentinelChannel});
    if (group.policy_.watches_failovers || group.policy_.watches_replicas) {
      pubsub->send_pubsub({"SUBSCRIBE", kFailoverChannel});
    }
  }
  bool disconnected() override { return !group.followers_.empty(); }
  void pushed(const Reply& message) override { group.on_message(*this, message); }

  std::string name() const {
    return is_learned ? endpoint.name + ":" + std::to_string(endpoint.port) : endpoint.name;
  }
  bool is_at(const Endpoint& address) const {
    // The simulator's endpoints have only a name.
    return endpoint.host.empty() ? endpoint.name == address.name : same_server(endpoint, address);
  }
  void set_failover(bool is_on, Instant as_of) {
    if (as_of < failover_as_of) return;
    is_failing_over = is_on;
    failover_as_of = as_of;
    if (is_on && group.is_failing_over(kEpochSpreadsWithin)) group.revoke_earliest_failover();
  }

  Sentinels& group;
  const Endpoint endpoint;
  const bool is_learned;
  bool is_silent = false;  // It did not answer the previous question.
  std::string id = {};     // Its run ID. Empty if it is silent, or if it denies SENTINEL MYID.
  std::optional<SentinelReport> latest = {};
  bool is_failing_over = false;  // From its latest report or message.
  Instant failover_as_of = Instant::min();
  std::shared_ptr<RedisClient> commands = nullptr;
  std::shared_ptr<RedisClient> pubsub = nullptr;
};

// One round of questions to all Sentinels.
struct Sentinels::Survey {
  Survey(Sentinels& group, Duration timeout)
      : number(++group.started_),
        started(group.env_.now()),
        deadline(started + timeout),
        asks_for_members(started >= group.members_due_),
        changed(group.env_),
        reports(group.master_.sentinels.size()) {}

  const std::uint64_t number;
  const Instant started, deadline;
  const bool asks_for_members;
  Signal changed;
  std::size_t asked = 0, pending = 0;
  std::size_t expected = 0;  // The pending ones that were not silent.
  SentinelReports reports;
  std::vector<Endpoint> added;  // The Sentinels that this survey has learned.
  std::string errors;
  std::size_t permanent_errors = 0;
  std::string permanent_error;
};

// Collects the replies of one Sentinel that miss the deadline of their survey. Without them, a
// client whose Sentinels are slow would never hear of a failover.
struct Sentinels::Question final : LateListener {
  void on_late(std::uint32_t, const CallResult& result) override {
    const auto missing = std::ranges::find_if(results, [](const CallResult& one) {
      return one.status == ExecutionStatus::maybe_executed && !is_redis_error(one.reply.text);
    });
    if (missing == results.end()) return;
    *missing = result;
    const std::shared_ptr<Sentinels> self = group.lock();
    const std::shared_ptr<Sentinel> asked = sentinel.lock();
    if (missing + 1 != results.end() || !self || !asked) return;
    // A delayed reply must not restore an epoch that a majority has given up since.
    if (self->env_.now() - survey->deadline >= kEpochSpreadsWithin) return;
    self->record(*survey, *asked, results);
    self->follow_majority(*survey);
  }

  std::weak_ptr<Sentinels> group;  // Weak, because it owns the connection that owns this.
  std::weak_ptr<Sentinel> sentinel;
  std::shared_ptr<Survey> survey;
  std::vector<CallResult> results;
};

Sentinels::Sentinels(Env& env, const Endpoint& master, SentinelPolicy policy)
    : env_(env), master_(master), policy_(std::move(policy)) {
  for (const Endpoint& endpoint : master.sentinels) {
    all_.push_back(std::make_shared<Sentinel>(*this, endpoint, /*learned=*/false));
  }
}

// -- Asking

Task<Sentinels::Result> Sentinels::find_master(std::shared_ptr<Sentinels> self, Duration timeout) {
  Env& env = self->env_;
  const auto survey = std::make_shared<Survey>(*self, timeout);
  const SentinelReports& reports = survey->reports;
  for (const auto& sentinel : self->all_) self->add_to_survey(survey, sentinel);

  // Each question ends at the survey's deadline, and then notifies.
  Instant until = survey->deadline + timeout;
  while (survey->pending > 0 && env.now() < until) {
    co_await Wait(survey->changed, until);
    const SentinelReport* const leading =
        self->known_ ? &*self->known_ : reports.find_first_master(self->policy_.requires_majority);
    const std::size_t votes = leading != nullptr ? reports.votes_for(*leading) : 0;
    if (votes > 0 && (votes >= reports.majority_for(leading->master) || survey->expected == 0)) {
      const Instant now = env.now();
      until = std::min(until, now + (now - survey->started) + kJitter);
    }
  }

  self->follow_first_master(*survey);
  self->asked_at_ = std::max(self->asked_at_, survey->started);
  self->finished_ = std::max(self->finished_, survey->number);
  co_return self->result_of(*survey);
}

Sentinels::Result Sentinels::result_of(const Survey& survey) const {
  const SentinelReports& reports = survey.reports;
  if (known_ && reports.any_names(known_->master)) {
    return {known_->master, reports.votes_for(*known_) > 0};
  }

  Result result;
  if (known_ && (!reports.all().empty() || policy_.requires_majority)) {
    result.master = known_->master;
  }
  if (survey.permanent_errors == survey.asked) {
    result.error = survey.permanent_error;
  } else if (reports.all().empty()) {
    result.error = "no Sentinel reported the master '" + master_.name + "': " + survey.errors;
  } else {
    result.error = "no majority of the Sentinels agrees on the master '" + master_.name +
                   "': " + reports.describe() + (survey.errors.empty() ? "" : "; ") + survey.errors;
  }
  return result;
}

Task<bool> Sentinels::confirm_master(std::shared_ptr<Sentinels> self, Instant deadline) {
  const std::uint64_t earlier = self->started_;
  while (self->confirmed_ <= earlier && self->env_.now() < deadline) {
    if (self->background_surveys_ == 0) {
      if (self->finished_ > earlier) break;
      self->start_background_survey(deadline - self->env_.now());
    }
    co_await Wait(self->progress_, deadline);
  }
  co_return self->confirmed_ > earlier;
}

void Sentinels::start_background_survey(Duration timeout) {
  ++background_surveys_;
  env_.spawn(ask_in_background(shared_from_this(), timeout), ThreadRole::either);
}

Task<void> Sentinels::ask_in_background(std::shared_ptr<Sentinels> self, Duration timeout) {
  co_await find_master(self, timeout);
  --self->background_surveys_;
  self->progress_.notify();
}

// The texts are "NAME OLD_HOST OLD_PORT NEW_HOST NEW_PORT", "sentinel ... @ NAME HOST PORT" and
// "master NAME HOST PORT". Their addresses are ignored.
void Sentinels::on_message(Sentinel& from, const Reply& message) {
  if (message.is_error() && is_access_denied(message.text)) {
    may_miss_failover_ = true;
    revoke_earliest_failover();
    return warn("Sentinel " + from.name() +
                " denies a subscription, so the client hears of a failover only when it asks; "
                "allow SUBSCRIBE on +switch-master, +sentinel and +try-failover");
  }
  if (message.elements.size() < 3 || message.elements[0].text != "message") return;
  const std::string& channel = message.elements[1].text;
  const std::string& text = message.elements[2].text;
  const std::string name = master_.name + " ";

  bool must_ask = true;  // Even if no connection to the master is open.
  if (channel == kNewSentinelChannel && text.find(" @ " + name) != text.npos) {
    members_due_ = Instant();
  } else if (channel == kFailoverChannel && text.starts_with("master " + name)) {
    from.set_failover(true, env_.now());
  } else if (channel == kSwitchChannel && text.starts_with(name)) {
    must_ask = policy_.watches_failovers;
  } else {
    return;
  }
  if (!notify_followers() && must_ask) start_background_survey(kAnswerTtl);
}

void Sentinels::add_to_survey(const std::shared_ptr<Survey>& survey,
                              const std::shared_ptr<Sentinel>& one) {
  one->open();
  ++survey->asked;
  ++survey->pending;
  if (!one->is_silent) ++survey->expected;
  env_.spawn(ask(shared_from_this(), survey, one, !one->is_silent), ThreadRole::either);
}

Task<void> Sentinels::ask(std::shared_ptr<Sentinels> self, std::shared_ptr<Survey> survey,
                          std::shared_ptr<Sentinel> sentinel, bool is_expected) {
  const std::string& name = self->master_.name;
  std::vector<Command> queries;
  queries.push_back({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name});
  queries.push_back({"SENTINEL", "MASTER", name});
  queries.push_back({"SENTINEL", "MYID"});
  if (survey->asks_for_members) {
    queries.push_back({"SENTINEL", "SENTINELS", name});
    // The repeated subscription reveals a stalled connection.
    if (sentinel->pubsub->generation() > 0) sentinel->connected();
  }
  if (self->policy_.watches_replicas) queries.push_back({"SENTINEL", "REPLICAS", name});
  const auto question = std::make_shared<Question>();
  question->group = self;
  question->sentinel = sentinel;
  question->survey = survey;
  LateReply late{question};
  question->results =
      co_await Pipeline(*sentinel->commands, std::move(queries), survey->deadline, std::move(late));

  if (is_expected) --survey->expected;
  sentinel->is_silent = !question->results[0].answered();
  self->record(*survey, *sentinel, question->results);
  if (--survey->pending == 0) self->conclude(survey);
  survey->changed.notify();
}

// Converts one Sentinel's replies. If they name no master, adds the reason to the survey's errors.
std::optional<SentinelReport> Sentinels::read_report(Survey& survey, Sentinel& sentinel,
                                                     const std::vector<CallResult>& results) const {
  sentinel.id = results[2].answered() ? results[2].reply.text : "";
  const Reply& address = results[0].reply;
  const std::string name = sentinel.name();
  const auto fail = [&](const std::string& text) {
    survey.errors.append(survey.errors.empty() ? "" : "; ").append(name).append(text);
    return std::nullopt;
  };
  if (!results[0].answered() && is_permanent_error(address.text)) {
    ++survey.permanent_errors;
    survey.permanent_error = address.text + " (from " + name +
                             "); check sentinel_user and sentinel_password, and their ACL";
  }
  if (!results[0].answered()) return fail(": " + address.text);
  if (address.is_nil()) return fail(" does not monitor a master with that name");
  std::optional<Endpoint> master = read_master_address(address, master_);
  if (!master) return fail(" returned an invalid address");
  // Without its epoch, the address may be that of a former master. Only an ACL leaves no choice.
  const Reply& fields = results[1].reply;
  if (!results[1].answered() && !is_access_denied(fields.text)) return fail(": " + fields.text);
  // Without its ID, a Sentinel with two addresses would vote twice.
  const std::string& no_id = results[2].reply.text;
  if (!results[2].answered() && !is_redis_error(no_id)) return fail(": " + no_id);

  SentinelReport report{*std::move(master), name, sentinel.id.empty() ? name : sentinel.id};
  report.group_size = master_.sentinels.size();
  const Reply no_replicas;
  const Reply& replicas = policy_.watches_replicas ? results.back().reply : no_replicas;
  read_master_state(fields, replicas, survey.started, env_.now(), report);
  if (survey.asks_for_members && results[3].answered() && !sentinel.id.empty()) {
    report.peers = std::make_shared<const std::vector<SentinelPeer>>(
        read_peers(results[3].reply, sentinel.endpoint));
  } else if (sentinel.latest && sentinel.latest->id == report.id) {
    report.peers = sentinel.latest->peers;
  }
  return report;
}

// -- Deciding

// Adds one Sentinel's replies to the survey, and follows a member's higher epoch at once.
void Sentinels::record(Survey& survey, Sentinel& sentinel, const std::vector<CallResult>& results) {
  const std::optional<SentinelReport> report = read_report(survey, sentinel, results);
  if (!report) return;
  const bool is_another = sentinel.latest && sentinel.latest->id != report->id;
  if (is_another) members_due_ = Instant();
  sentinel.latest = report;
  sentinel.set_failover(report->is_failing_over, survey.started);
  if (!survey.reports.add(*report) || !known_) return;

  add_members(survey);
  const bool is_newer = report->epoch > known_->epoch;
  if (is_member(*report) && (is_newer || report->agrees_with(*known_))) follow(*report, survey);
  count_majority(survey);
}

// Runs once all Sentinels have replied or timed out. Newly learned ones continue the survey.
void Sentinels::conclude(const std::shared_ptr<Survey>& survey) {
  follow_first_master(*survey);
  if (survey->asks_for_members) update_addresses(survey);
  if (survey->pending > 0 || !known_) return;
  follow_majority(*survey);
  count_majority(*survey);
  warn_of_dissent(*survey);
  // The Sentinels of a new deployment can be a majority only once the client has learned them all.
  if (has_no_master(*survey) && !survey->reports.all().empty()) members_due_ = Instant();
}

bool Sentinels::has_no_master(const Survey& survey) const {
  return !known_ || (is_master_gone_ && !survey.reports.any_names(known_->master));
}

void Sentinels::follow_first_master(const Survey& survey) {
  if (known_) return;
  const SentinelReport* const first = survey.reports.find_first_master(policy_.requires_majority);
  if (first == nullptr) return;
  follow(*first, survey);
  count_majority(survey);
}

// Follows a majority that has no higher epoch, or that does not consist of members.
void Sentinels::follow_majority(const Survey& survey) {
  const SentinelReport* const majority = survey.reports.find_majority();
  if (majority == nullptr || !known_ || majority->agrees_with(*known_)) return;

  const auto will_catch_up = [&](const SentinelReport& one) {
    return one.agrees_with(*majority) && (!one.peers || one.lists(known_->id));
  };
  const bool is_behind = majority->epoch < known_->epoch && is_member(*majority) &&
                         env_.now() - known_at_ < kEpochSpreadsWithin &&
                         std::ranges::any_of(survey.reports.all(), will_catch_up);
  const bool replaces_members = survey.reports.votes_for(*majority) > known_->group_size / 2 ||
                                majority->names(known_->master) || has_no_master(survey);
  if (is_behind || !replaces_members) return;
  members_.clear();
  members_due_ = Instant();
  follow(*majority, survey);
}

void Sentinels::follow(const SentinelReport& report, const Survey& survey) {
  const bool has_moved = is_replaced(report.master);
  known_ = report;
  known_at_ = std::max(known_at_, survey.started);
  add_members(survey);
  if (!has_moved) return;
  is_master_gone_ = are_replicas_down_ = false;
  ++moves_;
  if (policy_.on_move) policy_.on_move();
  revoke_earliest_failover();
  notify_followers();
}

void Sentinels::add_members(const Survey& survey) {
  for (const SentinelReport& report : survey.reports.all()) {
    if (is_replaced(report.master)) continue;
    members_.insert(report.id);
    if (!report.peers) continue;
    for (const SentinelPeer& peer : *report.peers) members_.insert(peer.id);
  }
}

// Updates what a majority says about the client's master and its replicas.
void Sentinels::count_majority(const Survey& survey) {
  if (!known_) return;
  std::size_t naming = 0, reaching = 0, without_replicas = 0;
  int replicas = 0;
  for (const SentinelReport& report : survey.reports.all()) {
    if (!report.names(known_->master)) continue;
    ++naming;
    replicas = std::max(replicas, report.replicas);
    if (report.reaches_master) ++reaching;
    if (report.are_replicas_down) ++without_replicas;
  }

  const std::size_t majority = survey.reports.majority_for(known_->master);
  // A minority may have forgotten a replica that the others can still promote.
  const bool is_final = naming >= majority && survey.pending == 0;
  known_replicas_ = is_final ? replicas : std::max(known_replicas_, replicas);
  if (!may_miss_failover_ && !is_failing_over(kEpochSpreadsWithin)) {
    const Instant proven = survey.reports.earliest_failover(known_->master);
    earliest_failover_ = std::max(earliest_failover_, proven);
  }

  if (without_replicas >= majority) {
    are_replicas_down_ = true;
  } else if (naming - without_replicas >= majority || survey.pending == 0) {
    are_replicas_down_ = false;
  }
  if (reaching < majority) return;
  confirmed_ = std::max(confirmed_, survey.number);
  progress_.notify();
}

// Learns the Sentinels that the members list, and forgets learned ones that are gone or foreign.
void Sentinels::update_addresses(const std::shared_ptr<Survey>& survey) {
  if (survey->reports.all().empty()) return;
  members_due_ = env_.now() + kMembersInterval;
  if (known_ && survey->reports.any_names(known_->master)) {
    members_.clear();
    add_members(*survey);
  }

  const std::vector<SentinelReport>& reports = survey->reports.all();
  const auto members = std::ranges::count_if(reports, [&](auto& one) { return is_member(one); });
  const bool has_majority = known_ && std::cmp_greater(members, known_->group_size / 2);
  std::vector<SentinelPeer> peers;
  for (const SentinelReport& report : reports) {
    if (!report.peers || !(is_member(report) || has_no_master(*survey))) continue;
    std::ranges::copy(*report.peers, std::back_inserter(peers));
  }
  // A Sentinel that is cut off regards the others as down, although the client may reach them.
  std::ranges::stable_partition(peers, std::not_fn(&SentinelPeer::is_down));
  if (has_majority) std::erase_if(peers, std::mem_fn(&SentinelPeer::is_down));

  std::vector<std::shared_ptr<Sentinel>> kept;
  for (const auto& one : all_) {
    const bool is_copy = !one->id.empty() && std::ranges::count(kept, one->id, &Sentinel::id) > 0;
    const bool is_listed = std::ranges::any_of(
        peers, [&](const SentinelPeer& peer) { return one->is_at(peer.endpoint); });
    const bool is_absent = one->is_silent || !one->latest || !is_member(*one->latest);
    const bool is_gone = is_absent && !is_listed && has_majority;
    if (!one->is_learned || (!is_copy && !is_gone)) kept.push_back(one);
  }
  all_ = std::move(kept);

  for (const SentinelPeer& peer : peers) {
    const auto is_peer = [&](const auto& one) {
      return one->id == peer.id || one->is_at(peer.endpoint);
    };
    // A peer with an outdated run ID turns out to be a copy, and must not be added again at once.
    const auto is_same = [&](const Endpoint& one) { return same_server(one, peer.endpoint); };
    if (std::ranges::any_of(all_, is_peer) || std::ranges::any_of(survey->added, is_same)) continue;
    if (all_.size() >= master_.sentinels.size() + kMaxLearned) break;
    all_.push_back(std::make_shared<Sentinel>(*this, peer.endpoint, /*learned=*/true));
    all_.back()->open();
    survey->added.push_back(peer.endpoint);
    if (env_.now() < survey->deadline) {
      add_to_survey(survey, all_.back());
    } else {
      notify_followers();
    }
  }
  if (!known_) members_due_ = Instant();  // The first master is chosen from these lists.
}

void Sentinels::warn_of_dissent(const Survey& survey) {
  const std::vector<SentinelReport>& reports = survey.reports.all();
  const auto members = std::ranges::count_if(reports, [&](auto& one) { return is_member(one); });
  if (known_ && std::cmp_less(members, survey.reports.majority_for(known_->master))) {
    // One survey can fail because this process was paused.
    if (!minority_since_) minority_since_ = env_.now();
    if (survey.started - *minority_since_ < kAnswerTtl) return;
    lacks_majority_ = true;
    return warn("no majority of the Sentinels of '" + master_.name +
                "' replies, so the client may miss a failover, or none may be possible; restore "
                "them, or run SENTINEL RESET on the others if they were removed");
  }

  minority_since_.reset();
  lacks_majority_ = false;
  for (const SentinelReport& report : reports) {
    if (is_member(report)) continue;
    warn("Sentinel " + report.name + " reports another master for '" + master_.name +
         "', and the majority does not list it, so it is ignored; remove it from the client's "
         "nodes");
  }
}

void Sentinels::warn(const std::string& text) const {
  if (policy_.warn) policy_.warn(text);
}

void Sentinels::on_role(const Endpoint& server, const CallResult& role) {
  if (!is_replaced(server)) is_master_gone_ = !is_master_reply(role);
}

bool Sentinels::is_replaced(const Endpoint& server) const {
  return known_ && !known_->names(server);
}

bool Sentinels::is_failing_over(Duration max_age) const {
  return std::ranges::any_of(all_, [&](const auto& one) {
    if (!one->is_failing_over || !one->latest || !known_) return false;
    const bool is_current = is_member(*one->latest) && one->latest->epoch >= known_->epoch;
    return is_current && env_.now() - one->failover_as_of < max_age;
  });
}

void Sentinels::revoke_earliest_failover() {
  const bool was_set = std::exchange(earliest_failover_, Instant::min()) != Instant::min();
  if (was_set && policy_.on_failover) policy_.on_failover();
}

// A Sentinel learns its replicas anew in each failover, so they are never older than a promoted
// master. It keeps a former run_id for up to 10 s.
bool Sentinels::knew_earlier_master(std::string_view run_id, Instant started) const {
  return std::ranges::any_of(all_, [&](const auto& one) {
    const std::optional<SentinelReport>& report = one->latest;
    if (!report || !known_ || !report->agrees_with(*known_)) return false;
    const std::string& known_id = report->master_run_id;
    const bool knows_other_id = !known_id.empty() && !run_id.empty() && known_id != run_id;
    return knows_other_id || report->has_replica_since < started;
  });
}

// Returns true if any follower will ask the Sentinels.
bool Sentinels::notify_followers() {
  bool will_ask = false;
  for (Follower* const follower : followers_) will_ask |= follower->on_failover_hint();
  return will_ask;
}

}  // namespace holdfast
