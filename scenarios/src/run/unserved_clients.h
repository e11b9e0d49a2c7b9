// Describes the clients that never got their lock in one run.
#pragma once

#include <string>

#include "reports/check/check_result.h"
#include "reports/history/history.h"

namespace holdfast::run {

// Lists the clients that never got their lock, which is a common cause of a vacuous run. Returns
// clauses such as "; B never got the lock k: refused", or "".
std::string unserved_in_run_text(const history::History& history,
                                 const check::CheckResult& check_result);

// Returns how the client's last acquire of `lock` ended, as in ": refused [error]", or "".
std::string last_acquire_text(const history::History& history, history::ActorId actor,
                              history::ResourceId lock);

}  // namespace holdfast::run
