#include "sim/redis/commands/sorted_set_helpers.h"

#include <utility>

namespace holdfast::sim::redis {

void set_score(Value& set, std::string_view name, double score, const EncodingLimits& limits) {
  const bool is_new = set.sorted.score(name) == nullptr;
  if (is_new &&
      (name.size() > limits.sorted_set_value || set.sorted.size() >= limits.sorted_set_entries)) {
    set.large = true;
  }
  // A listpack stores whole numbers as integers, which turns -0 into 0.
  set.sorted.set(name, set.large ? score : score + 0.0);
}

void reply_member(Execution& run, const SortedSet::Member& member, bool with_score, bool paired) {
  if (!with_score || !paired || !run.resp3()) {
    run.element(member.name);
    if (with_score) run.real_element(member.value);
    return;
  }
  Reply score = run.score_reply(member.value);
  run.reply.elements.push_back(Reply::array({Reply::bulk(member.name), std::move(score)}));
}

}  // namespace holdfast::sim::redis
