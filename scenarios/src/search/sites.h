// Finds the places at which a lock's commands can be disturbed.
//
// A *site* is a command of one kind of call, told apart by what the call sent before it and by
// whether each of the two changed the lock. An acquire that fails has sites of its own. Commands
// that a process sends in the same instant are one site. The last command with which a call repeats
// a site is another one, because it is the closest to whatever ends the repetition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"
#include "scenarios/src/traffic/traffic.h"

namespace holdfast::search {

struct Site {
  std::string name;             // Such as "A's release: DEL after GET". It need not be unique.
  std::string command;          // Such as "release DEL".
  std::string script;           // Its source, if it is one.
  std::string client, process;  // The caller, and the first client of its process.
  history::Call call = history::Call::acquire;

  Duration at{};                 // When the command is sent in the run without faults.
  Duration round_trip{};         // Until its reply arrives. 0 if none does.
  model::Trigger sent = {};      // Fires just after the command has left.
  model::Trigger answered = {};  // Fires within a millisecond after its reply.
  // Stops the client before its next command. It is `sent`, unless a failpoint says so more
  // clearly.
  model::Trigger between = {};
  // For a command of a watchdog, how long the client has held the lock.
  std::optional<Duration> renews_after = {};

  // These are for programs. `hosts` replaces the lock's masters, and is empty for a printed line.
  std::optional<std::vector<std::string>> hosts = {};
  std::optional<Duration> restart_after = {};  // A supervisor undoes a crash.
  bool is_dependency = false;                  // It calls a service while it holds a lock.
  bool is_sql = false;
  bool locks_without_ttl = false;
};

struct Sites {
  std::vector<Site> all = {};   // In the order of sending.
  Duration slowest_handover{};  // The longest time for which a waiter left the lock unused.
};

enum class SiteDetail : std::uint8_t {
  full,
  command,  // Only the call and the command count.
};

// Simulates `scenario`, and returns one occurrence of each site. It is the
// first one from the time `preferred_from` on, if there is one. Returns none if the run is too
// long to finish, as with a busy loop. Throws like SimRun::run().
Sites find_sites(const model::Scenario& scenario, SiteDetail detail, Duration preferred_from = {});

// Returns the sites of an application's copies: each shape of call or line, told apart by whether
// it took a lock. Takes the occurrence in the middle, when the program is warm and time is left.
std::vector<Site> sites_of(const model::Scenario& scenario, const traffic::Traffic& traffic);

}  // namespace holdfast::search
