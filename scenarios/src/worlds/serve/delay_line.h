// A FIFO queue that releases chunks of bytes after a delay.
#pragma once

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "sim/core/kernel.h"

namespace holdfast::serve {

class DelayLine {
 public:
  DelayLine(sim::Kernel& kernel, sim::Action on_due) : kernel_(kernel), on_due_(on_due) {}
  ~DelayLine() { kernel_.cancel(event_); }
  DelayLine(const DelayLine&) = delete;
  DelayLine& operator=(const DelayLine&) = delete;

  bool empty() const { return chunks_.empty(); }
  std::size_t bytes() const { return bytes_; }

  // Queues a chunk, which never overtakes earlier ones. The action runs when a chunk is due.
  void push(std::string bytes, Duration delay) {
    sim::SimTime due = kernel_.now() + delay;
    if (!chunks_.empty()) due = std::max(due, chunks_.back().due);
    bytes_ += bytes.size();
    chunks_.push_back({due, std::move(bytes)});
    schedule();
  }
  // Removes and returns the first chunk, or returns an empty string if none is due.
  std::string take() {
    event_ = {};
    if (chunks_.empty() || chunks_.front().due > kernel_.now()) return {};
    std::string bytes = std::move(chunks_.front().bytes);
    chunks_.pop_front();
    bytes_ -= bytes.size();
    schedule();
    return bytes;
  }

 private:
  struct Chunk {
    sim::SimTime due;
    std::string bytes;
  };
  void schedule() {
    if (!event_ && !chunks_.empty()) event_ = kernel_.at(chunks_.front().due, on_due_);
  }

  sim::Kernel& kernel_;
  sim::Action on_due_;
  std::deque<Chunk> chunks_;
  std::size_t bytes_ = 0;
  sim::EventId event_ = {};
};

}  // namespace holdfast::serve
