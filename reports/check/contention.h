// How many grants there were, how many of them were contended, and who never got one.
#pragma once

#include "reports/check/case.h"

namespace holdfast::check {

// The time in which the grant's actor wants or holds the lock.
Interval interest(const Timeline& timeline, const Grant& grant);

// A grant is contended when, at some time between its acquire's call and the end of its section and
// promise, another owner waited for the same lock or held it: whoever tries in vain while it is
// held makes it so, however uncontended it was when it was obtained.
void count_grants(Case& one);

// Who asked for a lock and never got it: by client, then by lock.
void find_unserved(Case& one);

}  // namespace holdfast::check
