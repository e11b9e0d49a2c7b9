#include "scenarios/workload/client_program.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <holdfast/acquire_all.h>
#include <holdfast/lock.h>
#include <holdfast/reentrant_lock.h>

#include "lockcore/src/async/quorum.h"
#include "scenarios/format/guarding.h"
#include "scenarios/workload/guarded_resource.h"
#include "scenarios/workload/known_values.h"
#include "scenarios/workload/observer_bridge.h"
#include "scenarios/workload/protocol_client.h"

namespace holdfast::workload {

using history::Kind;
using scenario::Step;
using scenario::taken_by;

namespace {

struct Held {
  std::shared_ptr<Lease> lease;
  history::GrantId grant = 0;
  bool inside = true;                               // its section is open
  std::shared_ptr<ReentrantLock> handle = nullptr;  // of a lock that may be taken again
  std::shared_ptr<LeaseSet> set = nullptr;          // that it was taken with
  std::string set_name = {};                        // Step::target of its acquire_all
};

}  // namespace

AnswersInTurn answers_in_turn(const scenario::LockSpec& lock) {
  if (!lock.protocol) return {};
  const scenario::Protocol& protocol = *lock.protocol;
  const std::size_t nodes = protocol.quorum && protocol.sequential ? lock.nodes.size() : 1;
  const auto answers = [nodes](const std::vector<scenario::ProtocolStep>& steps) {
    return static_cast<int>(std::max<std::size_t>(steps.size() * nodes, 2));
  };
  return {answers(protocol.acquire), answers(protocol.release)};
}

class ClientProgram::Steps {
 public:
  Steps(Env& env, ClientSetup setup)
      : env_(env),
        setup_(std::move(setup)),
        bridge_(setup_.recorder, setup_.scenario.lock.options,
                answers_in_turn(setup_.scenario.lock), setup_.actor, setup_.incarnation) {
    if (setup_.scenario.lock.protocol) {
      protocol_.emplace(env_, setup_.nodes, *setup_.scenario.lock.protocol, setup_.client.name,
                        bridge_);
    } else {
      core_.emplace(env_, setup_.nodes, bridge_);
    }
  }

  Task<void> run() {
    record(Kind::process_started, 0, {}, {}, 0, setup_.incarnation);
    co_await run_steps(setup_.client.steps);
    for (auto& held : held_) leave(held);
    record(Kind::client_done, 0, {}, {}, renewed_locks());
  }

  bool holds_locks() const { return !held_.empty(); }

 private:
  // So many does a watchdog keep for it.
  std::int64_t renewed_locks() {
    const auto& lock = setup_.scenario.lock;
    if (lock.protocol ? lock.protocol->renew.empty() : !lock.options.watchdog) return 0;
    return std::count_if(held_.begin(), held_.end(), [this](const Held& held) {
      return env_.now() < held.lease->valid_until();
    });
  }

  // How a list of steps goes on after one of them. On the way to the release that belongs to the
  // lock skip_key_, which may be behind this list, other locks are released, and nothing else done.
  enum class Flow : std::uint8_t {
    next,
    stop,          // the client's steps are over
    skip_release,  // go on after it
    to_release,    // go on with it
  };

  history::Nanos record(Kind kind, history::GrantId grant, std::string_view resource = {},
                        std::string_view token = {}, std::int64_t a = 0, std::int64_t b = 0) {
    return setup_.recorder.record({kind, grant, resource, token, a, b});
  }

  Task<Flow> run_steps(const std::vector<Step>& steps, Flow flow = Flow::next) {
    for (const Step& step : steps) {
      const std::size_t behind = static_cast<std::size_t>(&step - steps.data()) + 1;
      rest_.push_back(std::span(steps).subspan(behind));
      if (flow == Flow::next) {
        flow = co_await run_step(step);
      } else {
        flow = co_await pass_over(step, flow);
      }
      rest_.pop_back();
      if (flow == Flow::stop) break;
    }
    co_return flow;
  }

  static bool is_release(const Step& step) {
    return step.kind == Step::Kind::release || step.kind == Step::Kind::release_all;
  }

  // Who may take a lock again has a release for each time.
  Task<Flow> pass_over(const Step& step, Flow flow) {
    const bool takes_again = setup_.scenario.lock.reentrant && step.kind == Step::Kind::acquire;
    if (takes_again && step.target == skip_key_) ++releases_to_pass_;
    if (!is_release(step)) co_return flow;
    const bool is_its = step.target == skip_key_;
    if (!is_its || flow == Flow::to_release) {
      co_await run_step(step);
    }
    co_return is_its && --releases_to_pass_ == 0 ? Flow::next : flow;
  }

  Task<Flow> run_step(const Step& step) {
    switch (step.kind) {
      case Step::Kind::acquire:
        return acquire(step);
      case Step::Kind::release:
        return release(step);
      case Step::Kind::acquire_all:
        return acquire_all(step);
      case Step::Kind::release_all:
        return release_all(step);
      case Step::Kind::extend:
        return extend(step);
      case Step::Kind::write:
      case Step::Kind::read:
        return access(step);
      case Step::Kind::work:
        return work(step);
      case Step::Kind::sleep:
        return sleep(step);
      case Step::Kind::check_held:
        return check_held(step);
      case Step::Kind::repeat:
        break;
    }
    return repeat(step);
  }

  Task<Flow> sleep(const Step& step) {
    co_await Sleep(env_, env_.now() + step.duration);
    co_return Flow::next;
  }

  Task<Flow> repeat(const Step& step) {
    Flow flow = Flow::next;
    for (int i = 0; i < step.times; ++i) {
      flow = co_await run_steps(step.steps, flow);
      if (flow == Flow::next) continue;
      // The next round may have the release, or without any take the lock anew.
      const auto is_its = [this](const Step& one) { return one.target == skip_key_; };
      const auto& steps = step.steps;
      const bool releases = std::any_of(steps.begin(), steps.end(), [&](const Step& one) {
        return is_release(one) && is_its(one);
      });
      const bool takes = std::any_of(steps.begin(), steps.end(), [&](const Step& one) {
        return !taken_by(one).empty() && is_its(one);
      });
      if (flow == Flow::stop || (!releases && (!takes || is_released_later()))) break;
      if (!releases && i + 1 < step.times) flow = Flow::next;
    }
    co_return flow;
  }

  bool is_released_later() const {
    return std::any_of(rest_.begin(), rest_.end(), [this](std::span<const Step> steps) {
      return std::any_of(steps.begin(), steps.end(), [this](const Step& step) {
        return is_release(step) && step.target == skip_key_;
      });
    });
  }

  Task<Flow> acquire(const Step& step) {
    const auto own = find(step.target);
    if (own != held_.end() && own->handle) {
      co_return co_await acquire_again(step, *own);
    }
    LockOptions options = setup_.scenario.lock.options;
    options.wait = step.wait.value_or(options.wait);
    options.ttl = step.ttl.value_or(options.ttl);
    bridge_.expect(options.wait, step.ttl);
    const history::GrantId grant = bridge_.grant(++acquisitions_);
    AcquireResult result;
    std::shared_ptr<ReentrantLock> handle;
    if (setup_.scenario.lock.reentrant) {
      handle = std::make_shared<ReentrantLock>(*core_, step.target, options);
      result = co_await handle->acquire(std::stop_token());
    } else if (core_) {
      result = co_await core_->acquire(step.target, options, std::stop_token());
    } else {
      result = co_await protocol_->acquire(step.target, options, std::stop_token());
    }
    const auto outcome = static_cast<std::int64_t>(result.outcome);
    if (!result.lease) {
      record(Kind::acquire_returned, grant, step.target, {}, outcome);
      co_return failed(step);
    }
    record(Kind::acquire_returned, grant, step.target, result.lease->token(), outcome,
           result.lease->fencing_token());
    hold({std::move(result.lease), grant, true, std::move(handle)});
    co_return sample(held_.back()) || !setup_.client.abort_on_loss ? Flow::next
                                                                   : lost(held_.back());
  }

  Flow failed(const Step& step) {
    skip_key_ = step.target;
    releases_to_pass_ = 1;
    return step.on_failure == Step::OnFailure::skip ? Flow::skip_release : Flow::stop;
  }

  // No grant of its own: it says whether the outer one lasts, as held() does.
  Task<Flow> acquire_again(const Step& step, Held& outer) {
    const std::string& key = outer.lease->key();
    const history::Nanos asked = record(Kind::held_called, outer.grant, key);
    const AcquireResult result = co_await outer.handle->acquire(std::stop_token());
    record(Kind::held_returned, outer.grant, key, {}, result.lease ? 1 : 0, asked);
    if (result.lease) co_return Flow::next;
    if (!setup_.client.abort_on_loss) co_return failed(step);
    const Flow flow = lost(outer);
    ++releases_to_pass_;  // and the one that belongs to this step
    co_return flow;
  }

  Task<Flow> release(const Step& step) {
    const auto held = find(step.target);
    if (held == held_.end()) co_return Flow::next;
    const std::shared_ptr<ReentrantLock> handle = held->handle;
    const std::shared_ptr<Lease> lease = held->lease;
    if (!handle || handle->depth() == 1) {
      leave(*held);
      held_.erase(held);
    }
    // The outcome is told to the observer.
    if (handle) {
      co_await handle->release();
    } else {
      co_await lease->release();
    }
    co_return Flow::next;
  }

  Task<Flow> acquire_all(const Step& step) {
    LockOptions options = setup_.scenario.lock.options;
    options.wait = step.wait.value_or(options.wait);
    bridge_.begin_all(options.wait, step.keys.size());
    AcquireAllResult all =
        co_await holdfast::acquire_all(*core_, step.keys, options, std::stop_token());
    const auto members = bridge_.end_all();
    acquisitions_ += members.size();
    // Those of earlier tries, which had waited for too long, come first.
    const std::size_t got = all.leases ? all.leases->members().size() : 0;
    const std::size_t begin = members.size() - got;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const history::GrantId grant = bridge_.grant(members[i].acquisition);
      if (i >= begin) {
        const std::shared_ptr<Lease>& lease = all.leases->members()[i - begin];
        record(Kind::acquire_returned, grant, members[i].key, lease->token(), 0,
               lease->fencing_token());
        hold({lease, grant, true, nullptr, all.leases, step.target});
      } else {
        const AcquireOutcome outcome = outcome_of(members[i], all);
        record(Kind::acquire_returned, grant, members[i].key, {},
               static_cast<std::int64_t>(outcome));
      }
    }
    if (!all.leases) co_return failed(step);
    for (auto& held : held_) {
      if (!sample(held) && setup_.client.abort_on_loss) co_return lost(held);
    }
    co_return Flow::next;
  }

  // That one is taken says nothing of the others: for them the call was given up.
  static AcquireOutcome outcome_of(const ObserverBridge::Member& member,
                                   const AcquireAllResult& all) {
    const bool another = !all.failed_key.empty() && member.key != all.failed_key;
    return another ? AcquireOutcome::cancelled : member.outcome;
  }

  Task<Flow> release_all(const Step& step) {
    std::shared_ptr<LeaseSet> set;
    for (auto& held : held_) {
      if (held.set_name != step.target) continue;
      leave(held);
      set = held.set;
    }
    std::erase_if(held_, [&](const Held& held) { return held.set_name == step.target; });
    if (set) {
      co_await set->release();  // the outcomes are told to the observer
    }
    co_return Flow::next;
  }

  // What came of it is told to the observer.
  Task<Flow> extend(const Step& step) {
    const auto held = find(step.target);
    if (held == held_.end()) co_return Flow::next;
    co_await held->lease->extend();
    co_return co_await check_held(step);
  }

  // The application's check before an access, when it has one, comes before the point at which a
  // scenario may stop it: checking first and writing later is a race that no check closes.
  Task<Flow> access(const Step& step) {
    if (setup_.client.abort_on_loss) {
      for (auto& held : held_) {
        if (!sample(held)) co_return lost(held);
      }
    }
    Access access;
    access.client = setup_.actor;
    access.write = step.kind == Step::Kind::write;
    if (!values_.wants(step)) co_return Flow::next;
    const Point point = access.write ? Point::before_write : Point::before_read;
    co_await Checkpoint(env_, point);
    const Right right = right_to(step.target, access.write);
    access.grant = right.grant;
    access.fencing_token = right.fencing_token;
    access.fenced = fenced(step);
    if (access.write) access.value = values_.next(step);
    record(access.write ? Kind::write_sent : Kind::read_sent, access.grant, step.target, {},
           access.value, access.fencing_token);
    const Instant deadline = env_.now() + setup_.scenario.lock.options.ttl;
    const AccessResult result =
        co_await access_resource(env_, setup_.guarded, step.target, access, deadline);
    const std::int64_t seen = result.nothing_yet ? values_.start(step.target) : result.value;
    record(Kind::access_returned, access.grant, step.target, {}, result.accepted, seen);
    if (!access.write) values_.note_read(step.target, result.accepted == 1, seen);
    for (auto& held : held_) sample(held);
    co_return Flow::next;
  }

  // Work is done while the process runs: a pause in the middle makes it end later by as much.
  Task<Flow> work(const Step& step) {
    Instant until = env_.now() + step.duration;
    Duration stood = setup_.recorder.stood_still();
    setup_.recorder.works(true);
    bool gone = false;
    do {
      if (held_.empty() || !setup_.client.abort_on_loss) {
        co_await Sleep(env_, until);
      } else if (held_.size() == 1) {
        gone = co_await held_.back().lease->lost_or(until);
      } else {
        gone = co_await any_lost(until);
      }
      const Duration stood_by_now = setup_.recorder.stood_still();
      until += stood_by_now - std::exchange(stood, stood_by_now);
    } while (!gone && env_.now() < until);
    setup_.recorder.works(false);
    if (gone) {
      co_return lost(*std::find_if(held_.begin(), held_.end(),
                                   [](const Held& held) { return !held.lease->held(); }));
    }
    for (auto& held : held_) {
      if (!sample(held) && setup_.client.abort_on_loss) co_return lost(held);
    }
    co_return Flow::next;
  }

  Task<Flow> check_held(const Step& step) {
    const auto held = find(step.target);
    const bool gone = held != held_.end() && !sample(*held);
    co_return gone&& setup_.client.abort_on_loss ? lost(*held) : Flow::next;
  }

  // Asks the handle and records question and answer.
  bool sample(Held& held) {
    const std::string& key = held.lease->key();
    const history::Nanos asked = record(Kind::held_called, held.grant, key);
    const bool answer = held.lease->held();
    record(Kind::held_returned, held.grant, key, {}, answer ? 1 : 0, asked);
    return answer;
  }

  Flow lost(Held& held) {
    skip_key_ = held.set ? held.set_name : held.lease->key();
    releases_to_pass_ = held.handle ? static_cast<int>(held.handle->depth()) : 1;
    for (auto& other : held_) {
      if (&other == &held || (held.set && other.set == held.set)) leave(other);
    }
    return Flow::to_release;
  }

  void leave(Held& held) {
    if (held.inside) record(Kind::section_left, held.grant, held.lease->key());
    held.inside = false;
    std::erase_if(left_, [&held](const Right& one) { return one.key == held.lease->key(); });
    left_.push_back(right_of(held));
  }

  // A lease of that key that has ended meanwhile is replaced, and its section with it.
  void hold(Held held) {
    const auto before = find(held.lease->key());
    if (before != held_.end()) {
      leave(*before);
      held_.erase(before);
    }
    held_.push_back(std::move(held));
  }

  std::vector<Held>::iterator find(const std::string& key) {
    return std::find_if(held_.begin(), held_.end(),
                        [&](const Held& held) { return held.lease->key() == key; });
  }

  // By which lock it accesses a resource.
  struct Right {
    std::string key = {};
    history::GrantId grant = 0;
    std::int64_t fencing_token = 0;
  };

  static Right right_of(const Held& held) {
    return {held.lease->key(), held.grant, held.lease->fencing_token()};
  }

  // That of a key that guards it, else the one that it took last. A write behind its release is
  // this owner's all the same, and late.
  Right right_to(const std::string& resource, bool write) {
    const auto guarded =
        std::find_if(setup_.scenario.guarded.begin(), setup_.scenario.guarded.end(),
                     [&resource](const auto& one) { return one.name == resource; });
    if (guarded != setup_.scenario.guarded.end() && guarded->guarded_by.size() == 1) {
      const std::string& key = guarded->guarded_by.front();
      if (const auto held = find(key); held != held_.end()) return right_of(*held);
      const auto left = std::find_if(left_.begin(), left_.end(),
                                     [&key](const Right& one) { return one.key == key; });
      if (write && left != left_.end()) return *left;
    }
    if (!held_.empty()) return right_of(held_.back());
    return write && !left_.empty() ? left_.back() : Right();
  }

  static Task<Vote<bool>> await_loss(std::shared_ptr<Lease> lease, Instant until) {
    Vote<bool> vote;
    vote.yes = co_await lease->lost_or(until);
    co_return vote;
  }

  Task<bool> any_lost(Instant until) {
    Children<bool> children;
    for (const Held& held : held_) children.push_back(await_loss(held.lease, until));
    const std::optional<Point> no_point;
    const auto tally = co_await quorum(env_, Lane::caller, std::move(children), 1, until, no_point);
    co_return tally.reached();
  }

  bool fenced(const Step& step) const {
    for (const auto& guarded : setup_.scenario.guarded) {
      if (guarded.name != step.target) continue;
      return guarded.fencing && (guarded.fence_reads || step.kind == Step::Kind::write);
    }
    return false;
  }

  Env& env_;
  ClientSetup setup_;
  ObserverBridge bridge_;
  std::optional<LockClient> core_;
  std::optional<ProtocolClient> protocol_;
  KnownValues values_{setup_.scenario, setup_.actor};
  std::vector<Held> held_;
  std::vector<Right> left_;  // what it has given back last of each key, the latest at the end
  std::string skip_key_;
  int releases_to_pass_ = 0;
  std::vector<std::span<const Step>> rest_;  // of the lists that run, behind the running steps
  std::uint64_t acquisitions_ = 0;
};

ClientProgram::ClientProgram(Env& env, ClientSetup setup)
    : steps_(std::make_unique<Steps>(env, std::move(setup))) {}
ClientProgram::~ClientProgram() = default;
Task<void> ClientProgram::run() { return steps_->run(); }
bool ClientProgram::holds_locks() const { return steps_->holds_locks(); }

}  // namespace holdfast::workload
