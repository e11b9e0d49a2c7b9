#include "scenarios/format/enum_names.h"

#include "reports/check/registry.h"

namespace holdfast::scenario {

const Spelling<Persistence>& persistence_words() {
  static const Spelling<Persistence> words{{"none", Persistence::none},
                                           {"rdb", Persistence::rdb},
                                           {"aof_no", Persistence::aof_no},
                                           {"aof_everysec", Persistence::aof_everysec},
                                           {"aof_always", Persistence::aof_always}};
  return words;
}

const Spelling<RedisVersion>& version_words() {
  static const Spelling<RedisVersion> words{
      {"6.2", RedisVersion::redis_6_2},     {"7.0", RedisVersion::redis_7_0},
      {"7.2", RedisVersion::redis_7_2},     {"8.4", RedisVersion::redis_8_4},
      {"valkey-8", RedisVersion::valkey_8}, {"valkey-9", RedisVersion::valkey_9}};
  return words;
}

const Spelling<Failpoint>& point_words() {
  static const Spelling<Failpoint> words{
      {"acquire_sent", Failpoint::acquire_sent}, {"quorum_counted", Failpoint::quorum_counted},
      {"acquired", Failpoint::acquired},         {"before_write", Failpoint::before_write},
      {"before_read", Failpoint::before_read},   {"before_renew", Failpoint::before_renew},
      {"renewed", Failpoint::renewed},           {"before_release", Failpoint::before_release},
      {"released", Failpoint::released},         {"protocol_step", Failpoint::protocol_step}};
  return words;
}

const Spelling<ThreadRole>& lane_words() {
  static const Spelling<ThreadRole> words{{"caller", ThreadRole::caller},
                                          {"watchdog", ThreadRole::watchdog}};
  return words;
}

const Spelling<LockSpec::Algorithm>& algorithm_words() {
  static const Spelling<LockSpec::Algorithm> words{{"single", LockSpec::Algorithm::single},
                                                   {"redlock", LockSpec::Algorithm::redlock},
                                                   {"protocol", LockSpec::Algorithm::protocol}};
  return words;
}

const Spelling<Wake>& wake_words() {
  static const Spelling<Wake> words{{"poll", Wake::poll}, {"publish", Wake::publish}};
  return words;
}

const Spelling<Believes>& believes_words() {
  static const Spelling<Believes> words{{"until_release", Believes::until_release},
                                        {"ttl_from_send", Believes::ttl_from_send},
                                        {"ttl_from_reply", Believes::ttl_from_reply}};
  return words;
}

const Spelling<TokenKind>& token_words() {
  static const Spelling<TokenKind> words{{"random", TokenKind::random},
                                         {"per_call", TokenKind::per_call},
                                         {"constant", TokenKind::constant},
                                         {"process", TokenKind::process}};
  return words;
}

const Spelling<ProtocolClock>& protocol_clock_words() {
  static const Spelling<ProtocolClock> words{{"monotonic", ProtocolClock::monotonic},
                                             {"wall", ProtocolClock::wall}};
  return words;
}

const Spelling<Step::OnFailure>& on_failure_words() {
  static const Spelling<Step::OnFailure> words{{"stop", Step::OnFailure::stop},
                                               {"skip", Step::OnFailure::skip}};
  return words;
}

const Spelling<PartitionMode>& cut_words() {
  static const Spelling<PartitionMode> words{{"hold", PartitionMode::hold},
                                             {"refuse", PartitionMode::refuse}};
  return words;
}

const Spelling<Direction>& direction_words() {
  static const Spelling<Direction> words{{"both", Direction::both},
                                         {"to_server", Direction::to_server},
                                         {"to_client", Direction::to_client}};
  return words;
}

const Spelling<Expectation>& expectation_words() {
  static const Spelling<Expectation> words{{"holds", Expectation::holds},
                                           {"violated", Expectation::violated},
                                           {"can-be-violated", Expectation::can_be_violated}};
  return words;
}

const Spelling<AcquireOutcome>& acquire_outcome_words() {
  static const Spelling<AcquireOutcome> words{{"acquired", AcquireOutcome::acquired},
                                              {"taken", AcquireOutcome::taken},
                                              {"too_late", AcquireOutcome::too_late},
                                              {"no_replica_ack", AcquireOutcome::no_replica_ack},
                                              {"unreachable", AcquireOutcome::unreachable},
                                              {"refused", AcquireOutcome::refused},
                                              {"cancelled", AcquireOutcome::cancelled},
                                              {"invalid", AcquireOutcome::invalid}};
  return words;
}

const Spelling<ReleaseOutcome>& release_outcome_words() {
  static const Spelling<ReleaseOutcome> words{{"released", ReleaseOutcome::released},
                                              {"already_expired", ReleaseOutcome::already_expired},
                                              {"not_owner", ReleaseOutcome::not_owner},
                                              {"unknown", ReleaseOutcome::unknown}};
  return words;
}

std::vector<std::string> invariant_words() {
  std::vector<std::string> names(check::kInvariants);
  for (const auto& row : check::kRegistry) names[static_cast<std::size_t>(row.id)] = row.name;
  return names;
}

std::vector<std::string> workload_invariant_words() {
  std::vector<std::string> names;
  for (const auto& row : check::kRegistry) {
    if (row.needs(check::kDeclaration)) names.emplace_back(row.name);
  }
  return names;
}

}  // namespace holdfast::scenario
