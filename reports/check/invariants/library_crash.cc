// library-crash: a driver's library never ends its process, for example with an uncaught exception.
//
// Applies only to scenarios with drivers.
#include "reports/check/context.h"

namespace holdfast::check {

// Reports each crash that the library caused, as opposed to an injected one.
void check_library_crash(CheckContext& context) {
  for (const auto& crashes : context.timeline.crashes) {
    for (const EventIndex index : crashes) {
      const Event& crash = context.event(index);
      if (!crash.uncaught_error()) continue;

      // Attribute it to the process's last acquire call, if it made one.
      GrantIndex last = 0;
      for (const GrantIndex call : context.timeline.calls) {
        if (context.grant(call).crashed.event == index) last = std::max(last, call);
      }
      Witness& witness = context.add_violation(last, 0);
      witness.first_actor = crash.actor;
      witness.overlap = {crash.at, crash.at};
      add_event(witness, index);
    }
  }
  context.finish("");
}

}  // namespace holdfast::check
