// The lock core reports its requests, and must clean up under every fault. These rules add that to
// the checker's own. A client that could not clean up (see cleanup.h) is excused from both.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// `key-left-behind`: a key disappears from each node within one request timeout. The timeout starts
// when the release has been sent, the node is reachable and the grant's last command has executed
// there. A release that is not sent at once may use the call's whole time bound.
void check_prompt_cleanup(CheckContext& context);

// `zombie-renewal`: no renewal changes a key after release has returned `released`. One that was
// sent in time may execute late, for example on a paused node. That is allowed if the release then
// deletes the key, or if the key disappears or the run ends while the release may be in flight.
void check_late_renewals(CheckContext& context);

}  // namespace holdfast::check
