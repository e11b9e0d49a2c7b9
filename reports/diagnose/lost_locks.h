// Finds out what took a lock from its holder. A holder is *backed* while a quorum of the current
// masters has its key.
//
// A change to another client's key is a mistake under any fault. Any other loss of a key counts as
// one only if the contract says that the holder's lease was still running.
#pragma once

#include <optional>

#include "reports/check/finding.h"
#include "reports/check/record/record.h"

namespace holdfast::report {

// Returns why the holder had no lease at `at`, by the contract, or Excuse::none if it had one.
Excuse excuse_of(const Record& record, const Grant& holder, history::Nanos at);

// Returns the mistake or the excuse because of which the holder was not backed at `at`. Returns
// nullopt if it was backed, or if the history has no record of the keys.
std::optional<Diagnosis> diagnose_lost_lock(const Record& record, const Grant& holder,
                                            history::Nanos at);

// Returns why the holder let `key`, its last span on one node, expire at the time `at`.
Diagnosis diagnose_expiry(const Record& record, const Grant& holder, const KeySpan& key,
                          history::Nanos at);

// Returns by how much `at` is less than a lease after the holder sent its last write of `key`.
history::Nanos shortfall_of(const Record& record, const Grant& holder, const KeySpan& key,
                            history::Nanos at);

// Returns false if the write at `index` cannot have depended on the value of the key that it
// changed. Another token would then have made no difference.
bool may_have_compared(const Record& record, EventIndex index);

// Returns why the command at `index` changed a key of another grant.
Diagnosis diagnose_foreign_write(const Record& record, EventIndex index);

}  // namespace holdfast::report
