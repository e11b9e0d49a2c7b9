#include "scenarios/src/worlds/live/backends/redis/server_clock.h"

#include <sys/mman.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "scenarios/src/worlds/live/backends/redis/clock_reading.h"
#include "scenarios/src/worlds/live/process/shim_support.h"
#include "scenarios/src/worlds/live/shim/clock_page.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

holdfast_clock_numbers numbers_of(const holdfast_clock_page& page) {
  return {page.reference_wall_ns, page.reference_host_ns, page.rate_ppm};
}

// Reads the server's clock with TIME, or with INFO on a Sentinel, which has no TIME command.
std::int64_t server_time_ns(RedisProcess& server) {
  const Reply reply = server.call({"TIME"});
  if (reply.elements.size() != 2) {
    const std::string reported = server.info("server", "server_time_usec");
    if (!reported.empty()) return std::stoll(reported) * 1'000;
    throw os::EnvironmentFailure("redis-server " + server.name() +
                                 " did not report its time in TIME or INFO");
  }
  return std::stoll(reply.elements[0].text) * 1'000'000'000 +
         std::stoll(reply.elements[1].text) * 1'000;
}

}  // namespace

std::filesystem::path find_clock_shim() { return find_near_executable("holdfast-clock-shim.so"); }

bool has_clock_fault(const model::Scenario& scenario, const std::string& node) {
  return std::ranges::any_of(scenario.faults, [&](const model::FaultSpec& fault) {
    return fault.is<model::ClockChange>() && fault.involves(node);
  });
}

ServerClock::ServerClock(const std::filesystem::path& file, std::filesystem::path shim)
    : file_(file), shim_(std::move(shim)) {
  page_ = static_cast<holdfast_clock_page*>(map_shared_page(file_, sizeof *page_));
  *page_ = {0, 0, read_host_clock().wall_minus_host.count(), 0, 0};
}

ServerClock::~ServerClock() { munmap(page_, sizeof *page_); }

std::vector<std::pair<std::string, std::string>> ServerClock::environment() const {
  return {{"LD_PRELOAD", shim_.string()}, {HOLDFAST_CLOCK_VARIABLE, file_.string()}};
}

// The server repeats its reading while the sequence is odd. The time of the change is taken during
// that period, so the server uses the new numbers from exactly that time on.
void ServerClock::adjust(Duration by, std::int64_t ppm) {
  __atomic_fetch_add(&page_->sequence, 1, __ATOMIC_SEQ_CST);
  __atomic_thread_fence(__ATOMIC_RELEASE);
  const std::int64_t host = os::host_now().time_since_epoch().count();
  const std::int64_t wall = holdfast_wall_time(numbers_of(*page_), host) + by.count();
  __atomic_store_n(&page_->reference_wall_ns, wall, __ATOMIC_RELAXED);
  __atomic_store_n(&page_->reference_host_ns, host, __ATOMIC_RELAXED);
  __atomic_store_n(&page_->rate_ppm, ppm, __ATOMIC_RELAXED);
  __atomic_fetch_add(&page_->sequence, 1, __ATOMIC_RELEASE);
}

os::FaultEvidence ServerClock::step(Duration by, RedisProcess& server) {
  adjust(by, page_->rate_ppm);
  return verify(server);
}

os::FaultEvidence ServerClock::set_rate(std::int64_t ppm, RedisProcess& server) {
  adjust(Duration::zero(), ppm);
  return verify(server);
}

os::FaultEvidence ServerClock::verify(RedisProcess& server) const {
  const Instant begun = os::host_now();
  if (!server.is_responsive()) {
    return {begun, begun, "the server reads this clock when it runs again"};
  }

  // Valkey 9.1 reads the wall clock at most once per millisecond, and adds the time of the
  // processor's counter in between. It sees a step that much later, and misses that much drift.
  std::this_thread::sleep_for(std::chrono::milliseconds(1));
  const std::int64_t missed_drift = std::abs(rate_ppm());  // 1 ppm of 1 ms is 1 ns.

  // The server's time must lie between two readings of the expected clock.
  const std::int64_t earliest = now().time_since_epoch().count();
  const std::int64_t reported = server_time_ns(server);
  const std::int64_t latest = now().time_since_epoch().count();

  constexpr std::int64_t kMicrosecond = 1000;  // TIME truncates to microseconds.
  if (reported < earliest - kMicrosecond - missed_drift || reported > latest + missed_drift) {
    throw os::EnvironmentFailure(
        "the clock of redis-server " + server.name() + " is " +
        std::to_string((reported - earliest) / kMicrosecond) +
        " us away from the time it was set to; the clock shim may not be loaded");
  }

  return {begun, os::host_now(),
          "TIME of " + server.name() + " is " + std::to_string(offset().count() / 1'000'000) +
              " ms ahead of the host's, rate " + std::to_string(rate_ppm()) + " ppm"};
}

WallInstant ServerClock::now() const {
  const std::int64_t host = os::host_now().time_since_epoch().count();
  return WallInstant(Duration(holdfast_wall_time(numbers_of(*page_), host)));
}

ClockSetting ServerClock::setting() const {
  return {Instant(Duration(page_->reference_host_ns)),
          WallInstant(Duration(page_->reference_wall_ns)), page_->rate_ppm};
}

Duration ServerClock::offset() const {
  return now().time_since_epoch() - std::chrono::system_clock::now().time_since_epoch();
}

std::int64_t ServerClock::rate_ppm() const { return page_->rate_ppm; }

}  // namespace holdfast::live
