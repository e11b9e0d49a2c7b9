#include "scenarios/src/worlds/common/keys/lock_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

#include "scenarios/src/worlds/common/keys/call_index.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::worlds {

using history::LockClaims;
using history::ResourceId;
using history::TokenId;

LockKeys::LockKeys(history::History& history)
    : history_(history), plain_(history.setup.all_claim(&LockClaims::plain_keys)) {
  const history::Setup& setup = history.setup;
  std::vector<std::string> patterns{"$key"};
  if (!plain_) {
    HOLDFAST_CHECK(!setup.clients.empty());
    const std::string& first = setup.claims_of(setup.clients.front()).stored_at;
    const auto agrees = [&](auto client) { return setup.claims_of(client).stored_at == first; };
    declared_ = !first.empty() && std::ranges::all_of(setup.clients, agrees);
    if (declared_) patterns = history::key_patterns(first);
  }

  HOLDFAST_CHECK(!patterns.empty());  // The parser and the handshake check this.
  for (history::LockSetup& lock : history.setup.locks) {
    lock.keys_needed = static_cast<std::uint32_t>(patterns.size() / 2 + 1);
    for (std::string key : patterns) {
      key.replace(key.find("$key"), 4, history.resources[lock.resource]);
      raw_.locks[key] = lock.resource;
    }
  }
  reset();
}

void LockKeys::reset() {
  raw_.keys.truncate(1);
  raw_.arguments.truncate(1);
  raw_.contents.resize(1);
  for (history::LockSetup& lock : history_.setup.locks) lock.keys.clear();
}

ResourceId LockKeys::key_id(int database, std::string_view key) {
  if (plain_) return raw_.lock_at(key);
  if (declared_ && raw_.lock_at(key) == 0) return 0;
  if (raw_.keys.size() > kMaxKeyId) {
    history_.setup.evidence.add_key_gap(
        fmt::format("the lock uses too many keys; {}", kDeclareKey));
    return 0;
  }
  return static_cast<ResourceId>(raw_.keys.intern(fmt::format("{} {}", database, key)));
}

TokenId LockKeys::content_id(KeyContent content) {
  if (plain_) return content.empty() ? 0 : content_id(identity_of(content.front()));
  raw_.contents.push_back(std::move(content));
  return static_cast<TokenId>(raw_.contents.size() - 1);
}

TokenId LockKeys::content_id(std::string_view value) {
  return plain_ ? history_.tokens.intern(value) : content_id(KeyContent{{"", std::string(value)}});
}

TokenId LockKeys::command_id(const Command& command) {
  const std::size_t first = sim::redis::equals_lowercase(command[0].substr(0, 4), "eval") ? 3 : 2;
  std::string arguments;
  for (std::size_t i = command.size(); i-- > first;) {
    const TokenId token = history_.tokens.find(command[i]);
    if (token != 0) return plain_ ? token : raw_.arguments.intern(command[i]);
    if (!plain_) arguments.append(history::token_text(command[i])).push_back(' ');
  }
  return raw_.arguments.intern(arguments);
}

void LockKeys::resolve() {
  if (!history_.setup.all_claim([](const LockClaims& claims) { return !claims.keyless; })) {
    history_.setup.evidence.add_key_gap("the driver declares that its lock has no key");
    std::erase_if(history_.events,
                  [](auto& event) { return event.is_command() || event.changes_key(); });
    return;
  }
  if (!plain_) return resolve_keys(raw_, history_);

  const CallIndex calls(history_);
  for (history::Event& event : history_.events) {
    if (!event.is_command() || event.actor == 0) continue;
    calls.attribute(event, calls.sender(event, history::Call::acquire).client);
  }
}

std::vector<std::string> LockKeys::names() const {
  std::vector<std::string> all;
  for (std::uint32_t id = 1; id < raw_.keys.size(); ++id) {
    all.push_back(raw_.keys[id].substr(raw_.keys[id].find(' ') + 1));
  }
  return all;
}

}  // namespace holdfast::worlds
