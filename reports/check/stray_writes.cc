#include "reports/check/stray_writes.h"

namespace holdfast::check {

std::vector<KeySpanIndex> find_stray_writes(CheckContext& context) {
  const std::vector<KeySpan>& spans = context.timeline.key_spans;
  const Nanos grace = kBackgroundGrace + context.history.setup.slack;
  std::vector<KeySpanIndex> found;
  for (KeySpanIndex i = 1; i < spans.size(); ++i) {
    const KeySpan& span = spans[i];
    const Event& write = context.event(span.opened);
    if (!write.is_command() || write.actor == 0 || span.grant == 0) continue;
    if (write.connection() == 0 || write.call() != history::Call::background) continue;

    const Nanos before = span.previous == 0 ? 0 : spans[span.previous].deadline;
    const bool prolongs = span.deadline < 0 || (before != kNoTtl && span.deadline > before);
    const Nanos sent = write.sent_at();
    if (prolongs && !context.is_in_use(write.actor, span.lock, sent, grace) &&
        !context.is_disturbed(context.grant(span.grant),
                              {sent - context.lock(span.lock).ttl, sent})) {
      found.push_back(i);
    }
  }
  return found;
}

}  // namespace holdfast::check
