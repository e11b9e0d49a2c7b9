#include "scenarios/format/enum_names.h"

#include "reports/check/registry.h"

namespace holdfast::scenario {

const EnumNames<Persistence>& persistence_names() {
  static const EnumNames<Persistence> words{{"none", Persistence::none},
                                            {"rdb", Persistence::rdb},
                                            {"aof_no", Persistence::aof_no},
                                            {"aof_everysec", Persistence::aof_everysec},
                                            {"aof_always", Persistence::aof_always}};
  return words;
}

const EnumNames<RedisVersion>& version_names() {
  static const EnumNames<RedisVersion> words{
      {"6.2", RedisVersion::redis_6_2},     {"7.0", RedisVersion::redis_7_0},
      {"7.2", RedisVersion::redis_7_2},     {"8.4", RedisVersion::redis_8_4},
      {"valkey-8", RedisVersion::valkey_8}, {"valkey-9", RedisVersion::valkey_9}};
  return words;
}

const EnumNames<Failpoint>& failpoint_names() {
  static const EnumNames<Failpoint> words{
      {"acquire_sent", Failpoint::acquire_sent}, {"quorum_counted", Failpoint::quorum_counted},
      {"acquired", Failpoint::acquired},         {"before_write", Failpoint::before_write},
      {"before_read", Failpoint::before_read},   {"before_renew", Failpoint::before_renew},
      {"renewed", Failpoint::renewed},           {"before_release", Failpoint::before_release},
      {"released", Failpoint::released},         {"protocol_step", Failpoint::protocol_step},
      {"command_sent", Failpoint::command_sent}};
  return words;
}

const EnumNames<ThreadRole>& thread_role_names() {
  static const EnumNames<ThreadRole> words{{"caller", ThreadRole::caller},
                                           {"watchdog", ThreadRole::watchdog}};
  return words;
}

const EnumNames<LockSpec::Algorithm>& algorithm_names() {
  static const EnumNames<LockSpec::Algorithm> words{{"single", LockSpec::Algorithm::single},
                                                    {"redlock", LockSpec::Algorithm::redlock},
                                                    {"protocol", LockSpec::Algorithm::protocol}};
  return words;
}

const EnumNames<Wake>& wake_names() {
  static const EnumNames<Wake> words{{"poll", Wake::poll}, {"publish", Wake::publish}};
  return words;
}

const EnumNames<ValidityRule>& validity_rule_names() {
  static const EnumNames<ValidityRule> words{{"until_release", ValidityRule::until_release},
                                             {"ttl_from_send", ValidityRule::ttl_from_send},
                                             {"ttl_from_reply", ValidityRule::ttl_from_reply}};
  return words;
}

const EnumNames<TokenKind>& token_kind_names() {
  static const EnumNames<TokenKind> words{{"random", TokenKind::random},
                                          {"per_call", TokenKind::per_call},
                                          {"constant", TokenKind::constant},
                                          {"process", TokenKind::process}};
  return words;
}

const EnumNames<ProtocolClock>& protocol_clock_names() {
  static const EnumNames<ProtocolClock> words{{"monotonic", ProtocolClock::monotonic},
                                              {"wall", ProtocolClock::wall}};
  return words;
}

const EnumNames<Step::OnFailure>& on_failure_names() {
  static const EnumNames<Step::OnFailure> words{{"stop", Step::OnFailure::stop},
                                                {"skip", Step::OnFailure::skip}};
  return words;
}

const EnumNames<PartitionMode>& partition_mode_names() {
  static const EnumNames<PartitionMode> words{{"hold", PartitionMode::hold},
                                              {"refuse", PartitionMode::refuse},
                                              {"stall", PartitionMode::stall}};
  return words;
}

const EnumNames<Direction>& direction_names() {
  static const EnumNames<Direction> words{{"both", Direction::both},
                                          {"to_server", Direction::to_server},
                                          {"to_client", Direction::to_client}};
  return words;
}

const EnumNames<Expectation>& expectation_names() {
  static const EnumNames<Expectation> words{{"holds", Expectation::holds},
                                            {"violated", Expectation::violated},
                                            {"can-be-violated", Expectation::can_be_violated}};
  return words;
}

const EnumNames<AcquireOutcome>& acquire_outcome_names() {
  static const EnumNames<AcquireOutcome> words{{"acquired", AcquireOutcome::acquired},
                                               {"taken", AcquireOutcome::taken},
                                               {"too_late", AcquireOutcome::too_late},
                                               {"no_replica_ack", AcquireOutcome::no_replica_ack},
                                               {"unreachable", AcquireOutcome::unreachable},
                                               {"refused", AcquireOutcome::refused},
                                               {"cancelled", AcquireOutcome::cancelled},
                                               {"invalid", AcquireOutcome::invalid}};
  return words;
}

const EnumNames<ReleaseOutcome>& release_outcome_names() {
  static const EnumNames<ReleaseOutcome> words{{"released", ReleaseOutcome::released},
                                               {"already_expired", ReleaseOutcome::already_expired},
                                               {"not_owner", ReleaseOutcome::not_owner},
                                               {"unknown", ReleaseOutcome::unknown}};
  return words;
}

std::vector<std::string> invariant_names() {
  std::vector<std::string> names(check::kInvariants);
  for (const auto& row : check::kRegistry) names[static_cast<std::size_t>(row.id)] = row.name;
  return names;
}

std::vector<std::string> workload_invariant_names() {
  std::vector<std::string> names;
  for (const auto& row : check::kRegistry) {
    if (row.needs(check::kDeclaration)) names.emplace_back(row.name);
  }
  return names;
}

}  // namespace holdfast::scenario
