// The chain of causes of one violation: walked backwards from its witness by happens-before, and
// told forwards.
#pragma once

#include "reports/check/verdict.h"
#include "reports/explain/chain.h"
#include "reports/explain/record.h"

namespace holdfast::report {

Chain::Told causes(const Record& record, check::Invariant invariant, const check::Witness& witness,
                   const Needless& needless);

}  // namespace holdfast::report
