// Elects a leader. Run campaign() on a std::jthread in every process that may become the leader.
// A leader that is paused can overlap with its successor, so protect its writes with the token.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <stop_token>
#include <thread>

#include <holdfast/lock.h>

// Calls `lead` for each term in which this process is the leader, until `stop` is requested. `lead`
// gets the term's fencing token, and must return soon after its stop token is stopped.
inline void campaign(holdfast::Client& client, const std::stop_token& stop,
                     const std::function<void(std::int64_t, std::stop_token)>& lead) {
  holdfast::Lock lock(client, "boss", {.ttl = std::chrono::seconds(3), .fencing = true});
  while (!stop.stop_requested()) {
    const holdfast::LockResult term = lock.acquire(stop);
    if (!term) {  // Redis is down or rejects the client. Either may end, so keep campaigning.
      if (stop.stop_requested()) return;
      std::cerr << term.text << '\n';
      std::this_thread::sleep_for(std::chrono::seconds(1));
      continue;
    }

    std::stop_source term_end;
    const auto step_down = [&term_end] { term_end.request_stop(); };
    const std::stop_callback on_loss(term.guard.lost(), step_down);
    const std::stop_callback on_stop(stop, step_down);
    lead(term.guard.fencing_token(), term_end.get_token());
  }
}
