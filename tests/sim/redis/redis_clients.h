// A fixture with a second client, and access to pushes and delayed replies.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisClients : public RedisFixture {
 public:
  RedisClients() : other(node(1).open_session(4)) {}

  template <class... Text>
  std::string by(SessionId session, Text... text) {
    return on(1, session, Command{std::string_view(text)...});
  }
  // Returns the pushes sent to the session since the last call.
  Lines pushed(SessionId session) {
    Lines lines;
    std::vector<RecordingHost::Sent> rest;
    for (RecordingHost::Sent& sent : host.pushes) {
      if (sent.session == session) {
        lines.push_back(std::move(sent.text));
      } else {
        rest.push_back(std::move(sent));
      }
    }
    host.pushes = std::move(rest);
    return lines;
  }
  // Returns the session's replies as "<ms> <reply>", and clears the replies of all sessions.
  Lines answered(SessionId session) {
    Lines lines;
    for (const RecordingHost::Sent& sent : std::exchange(host.replies, {})) {
      if (sent.session != session) continue;
      const auto ms = sent.at.time_since_epoch() / milliseconds(1);
      lines.push_back(std::to_string(ms) + " " + sent.text);
    }
    return lines;
  }
  SessionId first() { return sessions[1]; }

  SessionId other;
};

}  // namespace holdfast::sim
