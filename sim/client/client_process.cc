#include "sim/client/client_process.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast::sim {
namespace {

// Returns the index of an unused element of `slots`, and grows the vector if there is none.
template <class T>
std::uint32_t allocate_slot(std::vector<T>& slots, std::vector<std::uint32_t>& free_list) {
  if (free_list.empty()) {
    slots.emplace_back();
    return static_cast<std::uint32_t>(slots.size() - 1);
  }
  const std::uint32_t index = free_list.back();
  free_list.pop_back();
  return index;
}

std::size_t thread_index(ThreadRole thread) { return static_cast<std::size_t>(thread); }

}  // namespace

ClientProcess::ClientProcess(Kernel& kernel, Network& network, const Directory& directory,
                             ProcessHooks& hooks)
    : kernel_(kernel), network_(network), directory_(directory), hooks_(hooks) {}

ClientProcess::~ClientProcess() { end(); }

void ClientProcess::end() noexcept {
  tear_down();
  running_ = false;
  program_ = nullptr;
}

void ClientProcess::reset(const Start& start) {
  actor_ = start.actor;
  monotonic_ = Clock(start.monotonic, start.ppm);
  wall_ = Clock(start.wall, start.ppm);
  tokens_ = Random(start.seed, Purpose::tokens, start.actor);
  resume_order_ = Random(start.seed, Purpose::resume_order, start.actor);
  std::fill(std::begin(failpoint_hits_), std::end(failpoint_hits_), 0);
  delayed_events_ = 0;
}

// -- Lifecycle

void ClientProcess::start(std::function<Task<void>(Env&)> program) {
  program_ = std::move(program);
  running_ = true;
  spawn(program_(*this), ThreadRole::caller);
}

void ClientProcess::restart() {
  if (!program_) return;
  if (busy_) {
    pending_.crash = pending_.restart = true;
    return;
  }
  if (running_) crash_now();
  running_ = true;
  spawn(program_(*this), ThreadRole::caller);
}

void ClientProcess::crash() {
  if (!running_) return;
  if (busy_) {
    pending_.crash = true;
  } else {
    crash_now();
  }
}

void ClientProcess::crash_now() {
  tear_down();
  running_ = false;
  hooks_.crashed(actor_);
}

// Destroys the coroutine frames first, because their destructors deregister from timers and
// connections. Requests that were already sent stay in flight.
void ClientProcess::tear_down() noexcept {
  scope_.clear();
  for (SimRedisClient* client : clients_) client->process_died();
  clients_.clear();
  shared_.clear();
  held_.clear();
  ready_.clear();
  kernel_.cancel(next_ready_);
  for (Alarm& alarm : alarms_) kernel_.cancel(alarm.event);
  alarms_.clear();
  free_alarms_.clear();
  records_.clear();
  free_records_.clear();
  watches_.clear();
  paused_ = thread_paused_[0] = thread_paused_[1] = false;
  working_ = false;
  paused_time_ = Duration::zero();
  pending_ = {};
}

// -- Pause and resume

void ClientProcess::pause(std::optional<ThreadRole> thread) {
  if (!running_) return;
  if (!busy_) return pause_now(thread);
  if (thread) {
    pending_.pause_thread[thread_index(*thread)] = true;
  } else {
    pending_.pause = true;
  }
}

void ClientProcess::pause_now(std::optional<ThreadRole> thread) {
  bool& flag = thread ? thread_paused_[thread_index(*thread)] : paused_;
  if (flag) return;
  const bool was_paused = worker_paused();
  flag = true;
  if (!was_paused && worker_paused()) {
    paused_since_ = now();
    if (working_) ++delayed_events_;
  }
  hold_ready_work();
  hooks_.paused(actor_, thread);
}

void ClientProcess::resume(std::optional<ThreadRole> thread) {
  bool& flag = thread ? thread_paused_[thread_index(*thread)] : paused_;
  if (!flag) return;
  const bool was_paused = worker_paused();
  flag = false;
  if (was_paused && !worker_paused()) paused_time_ += now() - paused_since_;
  hooks_.resumed(actor_, thread);
  release_held_work();
}

bool ClientProcess::is_held(const LoopEvent& work) const {
  return paused_ || (work.thread_specific && thread_paused_[thread_index(work.thread)]);
}

void ClientProcess::hold(const LoopEvent& work) {
  held_.push_back(work);
  ++delayed_events_;
}

void ClientProcess::hold_ready_work() {
  for (std::size_t left = ready_.size(); left > 0; --left) {
    const LoopEvent work = ready_.pop_front();
    if (is_held(work)) {
      hold(work);
    } else {
      ready_.push_back(work);
    }
  }
}

// Queues the work that a pause held back. The seed chooses whether timers or messages go first:
// libuv normally runs overdue timers first, but reads sockets first if it was paused while polling.
void ClientProcess::release_held_work() {
  const bool timers_first = resume_order_.next() >> 63 == 0;
  scratch_.swap(held_);
  held_.clear();
  for (const bool timers : {timers_first, !timers_first}) {
    for (const LoopEvent& work : scratch_) {
      if (work.is_timer() == timers && !is_held(work)) queue(work);
    }
  }
  for (const LoopEvent& work : scratch_) {
    if (is_held(work)) held_.push_back(work);
  }
}

void ClientProcess::apply_pending_faults() {
  const PendingFaults pending = std::exchange(pending_, PendingFaults());
  if (pending.crash) {
    crash_now();
    if (pending.restart) restart();
    return;
  }
  if (pending.pause) pause_now(std::nullopt);
  if (pending.pause_thread[0]) pause_now(ThreadRole::caller);
  if (pending.pause_thread[1]) pause_now(ThreadRole::watchdog);
}

bool ClientProcess::hit_failpoint(Failpoint point) {
  const std::uint64_t nth = ++failpoint_hits_[static_cast<std::size_t>(point)];
  switch (hooks_.at_failpoint(actor_, point, nth)) {
    case FailpointAction::proceed:
      break;
    case FailpointAction::pause:
      pending_.pause = true;
      break;
    case FailpointAction::crash:
      pending_.crash = true;
      break;
  }
  return !pending_.crash && !pending_.pause &&
         !pending_.pause_thread[thread_index(current_thread_)];
}

// -- Event loop

void ClientProcess::deliver(const LoopEvent& work) {
  if (is_held(work)) {
    hold(work);
  } else if (!ready_.empty()) {
    queue(work);  // Preserve the arrival order.
  } else {
    run(work);
  }
}

void ClientProcess::queue(const LoopEvent& work) {
  ready_.push_back(work);
  schedule_ready();
}

void ClientProcess::schedule_ready() {
  if (next_ready_ || ready_.empty()) return;
  next_ready_ = kernel_.at(
      kernel_.now(), {&ClientProcess::next_ready, this, 0, event_kind(EventKind::ready, actor_)});
}

void ClientProcess::next_ready(void* self, std::uint64_t) {
  auto& process = *static_cast<ClientProcess*>(self);
  process.next_ready_ = {};
  if (process.ready_.empty()) return;  // The item was removed after this event was scheduled.
  process.run(process.ready_.pop_front());
  process.schedule_ready();
}

void ClientProcess::run(const LoopEvent& work) {
  busy_ = true;
  switch (work.kind) {
    case LoopEvent::Kind::timer:
    case LoopEvent::Kind::deadline:
    case LoopEvent::Kind::retry:
      run_alarm(work);
      break;
    case LoopEvent::Kind::message:
      if (work.client->epoch() == work.generation) work.client->read_message();
      break;
    case LoopEvent::Kind::completion:
      run_completion(work);
      break;
  }
  busy_ = false;
  apply_pending_faults();
}

void ClientProcess::run_alarm(const LoopEvent& work) {
  const Alarm alarm = alarms_[work.index];
  if (alarm.generation != work.generation) return;  // The alarm was cancelled after it fired.
  std::uint32_t plus_one = work.index + 1;
  free_alarm(plus_one);
  if (alarm.kind == Alarm::Kind::timer) {
    auto& timer = *static_cast<Timer*>(alarm.target);
    timer.armed = false;
    return resume_coroutine(timer.waiting, timer.thread);
  }
  auto& client = *static_cast<SimRedisClient*>(alarm.target);
  if (alarm.kind == Alarm::Kind::retry) return client.retry();
  records_[alarm.index].alarm = 0;
  client.deadline_passed(alarm.index);
}

void ClientProcess::run_completion(const LoopEvent& work) {
  CallRecord& record = records_[work.index];
  if (record.generation != work.generation || record.exchange == nullptr) return;
  Exchange& exchange = *std::exchange(record.exchange, nullptr);
  const ThreadRole thread = record.thread;
  release_if_done(work.index);
  exchange.pending = false;
  resume_coroutine(exchange.waiting, thread);
}

void ClientProcess::resume_coroutine(std::coroutine_handle<> coroutine, ThreadRole thread) {
  current_thread_ = thread;
  holdfast::resume(coroutine);
  current_thread_ = ThreadRole::caller;
}

// -- Alarms

std::uint32_t ClientProcess::new_alarm(Alarm::Kind kind, void* target, std::uint32_t index,
                                       Instant at) {
  const std::uint32_t number = allocate_slot(alarms_, free_alarms_);
  Alarm& alarm = alarms_[number];
  alarm.kind = kind;
  alarm.target = target;
  alarm.index = index;
  alarm.at = at;
  schedule(number);
  return number;
}

void ClientProcess::schedule(std::uint32_t number) {
  Alarm& alarm = alarms_[number];
  const SimTime due =
      monotonic_.when(alarm.at.time_since_epoch(), kernel_.now()).value_or(SimTime::max());
  std::uint32_t kind = event_kind(EventKind::timer, actor_);
  if (alarm.kind == Alarm::Kind::deadline) kind = event_kind(EventKind::deadline, actor_);
  if (alarm.kind == Alarm::Kind::retry) kind = event_kind(EventKind::retry, actor_);
  if (alarm.kind == Alarm::Kind::watch) kind = watches_[alarm.index].action.kind;
  alarm.event = kernel_.at(due, {&ClientProcess::alarm_due, this, number, kind});
}

void ClientProcess::free_alarm(std::uint32_t& plus_one) noexcept {
  if (plus_one == 0) return;
  const std::uint32_t number = std::exchange(plus_one, 0) - 1;
  Alarm& alarm = alarms_[number];
  kernel_.cancel(alarm.event);
  alarm.kind = Alarm::Kind::unused;
  ++alarm.generation;
  free_alarms_.push_back(number);
}

void ClientProcess::alarm_due(void* self, std::uint64_t argument) {
  auto& process = *static_cast<ClientProcess*>(self);
  const auto number = static_cast<std::uint32_t>(argument);
  Alarm& alarm = process.alarms_[number];
  alarm.event = {};
  LoopEvent work{
      LoopEvent::Kind::timer, ThreadRole::caller, true, number, alarm.generation, nullptr};
  switch (alarm.kind) {
    case Alarm::Kind::unused:
      return;
    case Alarm::Kind::watch: {
      Watch& watch = process.watches_[alarm.index];
      process.free_alarm(watch.alarm);
      const Action action = std::exchange(watch.action, Action());
      return action.run(action.self, action.argument);
    }
    case Alarm::Kind::timer:
      work.thread = static_cast<Timer*>(alarm.target)->thread;
      break;
    case Alarm::Kind::deadline:
      work.kind = LoopEvent::Kind::deadline;
      work.thread = process.records_[alarm.index].thread;
      break;
    case Alarm::Kind::retry:
      work.kind = LoopEvent::Kind::retry;
      work.thread_specific = false;
      break;
  }
  process.deliver(work);
}

void ClientProcess::set_rate(std::int64_t ppm) {
  monotonic_.set_rate(kernel_.now(), ppm);
  wall_.set_rate(kernel_.now(), ppm);
  schedule_all();
}

void ClientProcess::freeze_monotonic(bool frozen) {
  frozen ? monotonic_.freeze(kernel_.now()) : monotonic_.unfreeze(kernel_.now());
  schedule_all();
}

void ClientProcess::schedule_all() {
  for (std::size_t number = 0; number < alarms_.size(); ++number) {
    if (!alarms_[number].event) continue;  // The alarm is unused or has already fired.
    kernel_.cancel(alarms_[number].event);
    schedule(static_cast<std::uint32_t>(number));
  }
}

void ClientProcess::watch_clock(std::uint32_t tag, Instant at, Action action) {
  if (tag >= watches_.size()) watches_.resize(std::size_t{tag} + 1);
  Watch& watch = watches_[tag];
  free_alarm(watch.alarm);
  watch.action = action;
  if (action.run != nullptr) watch.alarm = new_alarm(Alarm::Kind::watch, nullptr, tag, at) + 1;
}

// -- Env

void ClientProcess::arm(Timer& timer, Instant at) {
  if (!timer.thread_is_fixed) timer.thread = current_thread_;
  timer.armed = true;
  timer.impl_data[0] = new_alarm(Alarm::Kind::timer, &timer, 0, at) + 1;
}

void ClientProcess::disarm(Timer& timer) noexcept {
  if (!timer.armed) return;
  timer.armed = false;
  auto plus_one = static_cast<std::uint32_t>(timer.impl_data[0]);
  free_alarm(plus_one);
}

void ClientProcess::spawn(Task<void> task, ThreadRole thread) {
  scope_.spawn(std::move(task), thread);
}

void ClientProcess::random(std::span<std::byte> out) {
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < out.size(); ++i) {
    bits = i % 8 == 0 ? tokens_.next() : bits >> 8;
    out[i] = static_cast<std::byte>(bits & 0xFF);
  }
}

std::shared_ptr<RedisClient> ClientProcess::connect(const Endpoint& endpoint, Role role) {
  const history::NodeId address = directory_.address(endpoint.name);
  HOLDFAST_CHECK(address != 0);  // Scenario validation rejects unknown node names.
  if (role != Role::commands) {
    auto client = detail::make_pooled<SimRedisClient>(*this, address);
    clients_.push_back(client.get());
    return client;
  }
  const std::size_t index = address;
  if (index >= shared_.size()) shared_.resize(index + 1);
  if (shared_[index] == nullptr) {
    shared_[index] = detail::make_pooled<SimRedisClient>(*this, address);
    clients_.push_back(shared_[index].get());
  }
  return shared_[index];
}

// -- Redis calls

std::uint32_t ClientProcess::new_record(Exchange& exchange) {
  const std::uint32_t number = allocate_slot(records_, free_records_);
  CallRecord& record = records_[number];
  record.exchange = &exchange;
  record.alarm = 0;
  record.replies = static_cast<std::uint32_t>(exchange.commands.size());
  record.received = 0;
  record.thread = exchange.thread.value_or(current_thread_);
  record.settled = record.outstanding = record.asking = false;
  exchange.impl_data = number;
  return number;
}

void ClientProcess::release_if_done(std::uint32_t number) {
  CallRecord& record = records_[number];
  if (record.exchange != nullptr || record.outstanding) return;
  record.late = LateReply();
  ++record.generation;
  free_records_.push_back(number);
}

void ClientProcess::arm_deadline(std::uint32_t number, SimRedisClient& client, Instant at) {
  const std::uint32_t alarm = new_alarm(Alarm::Kind::deadline, &client, number, at);
  records_[number].alarm = alarm + 1;
}

std::uint32_t ClientProcess::arm_retry(SimRedisClient& client, Instant at) {
  return new_alarm(Alarm::Kind::retry, &client, 0, at) + 1;
}

void ClientProcess::message_arrived(SimRedisClient& client) {
  deliver({LoopEvent::Kind::message, ThreadRole::caller, false, 0, client.epoch(), &client});
}

void ClientProcess::complete_now(std::uint32_t number) {
  const CallRecord& record = records_[number];
  const LoopEvent work{LoopEvent::Kind::completion, record.thread, true, number,
                       record.generation,           nullptr};
  if (is_held(work)) {
    held_.push_back(work);
  } else {
    run_completion(work);
  }
}

void ClientProcess::complete_later(std::uint32_t number) {
  const CallRecord& record = records_[number];
  queue({LoopEvent::Kind::completion, record.thread, true, number, record.generation, nullptr});
}

void ClientProcess::deliver_late_reply(const CallRecord& record, const CallResult& result) {
  const LateReply late = record.late;
  current_thread_ = record.thread;
  late.listener->on_late(late.tag, result);
  current_thread_ = ThreadRole::caller;
}

void ClientProcess::remove_client(SimRedisClient& client) noexcept {
  std::erase(clients_, &client);
  const auto of_client = [&client](const LoopEvent& work) { return work.client == &client; };
  std::erase_if(held_, of_client);
  for (std::size_t left = ready_.size(); left > 0; --left) {
    const LoopEvent work = ready_.pop_front();
    if (!of_client(work)) ready_.push_back(work);
  }
}

}  // namespace holdfast::sim
