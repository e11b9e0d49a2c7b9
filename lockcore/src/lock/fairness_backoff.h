// Ceded: the locks that a client has just released while others waited for them. Those try first:
// else whoever takes a lock again right after each release would keep it from them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <holdfast/time.h>

namespace holdfast {

class FairnessBackoff {
 public:
  struct Offer {
    Instant made{}, until{};
    std::size_t node = 0;        // which said that somebody waits
    std::int64_t listeners = 0;  // there
    int in_vain = 0;             // so many running: nobody took it
  };
  // Who listens and never comes, a process that stands still or a host that is gone, costs a few
  // pauses a second, not one at each release. One more listener is somebody else.
  static constexpr int kMostInVain = 3;
  static constexpr Duration kRemembered = std::chrono::seconds(1);

  void add(const std::string& key, Offer offer) {
    std::erase_if(offers_,
                  [&](const auto& one) { return offer.made - one.second.made >= kRemembered; });
    Offer& last = offers_[key];
    if (offer.listeners <= last.listeners) offer.in_vain = last.in_vain;
    if (offer.in_vain < kMostInVain) last = offer;
  }
  // Somebody who waited has had it, as far as this client knows.
  void end(const std::string& key) {
    if (const auto offer = offers_.find(key); offer != offers_.end()) {
      offer->second.until = Instant::min();
    }
  }
  // When this client may try again; long ago for a lock that is not ceded.
  Instant until(const std::string& key) const { return offer(key).until; }
  Offer offer(const std::string& key) const {
    const auto offer = offers_.find(key);
    return offer == offers_.end() ? Offer{.until = Instant::min()} : offer->second;
  }
  // After the pause for them: whether it was in vain.
  void settle(const std::string& key, bool in_vain) {
    const auto offer = offers_.find(key);
    if (offer != offers_.end()) offer->second.in_vain = in_vain ? offer->second.in_vain + 1 : 0;
  }

  bool looked_at = false;  // whether one is in vain

 private:
  std::map<std::string, Offer> offers_ = {};
};

}  // namespace holdfast
