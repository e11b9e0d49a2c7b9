// Reads the symbols and the debug information of a stopped process, with libdw.
#pragma once

#include <list>
#include <nlohmann/json.hpp>
#include <string>

#include "sim/runtime/thread.h"

namespace holdfast::runtime {

// Makes std::random_device call getrandom(). In libstdc++ it executes RDSEED or RDRAND, which
// cannot be trapped. Changes the program and the libstdc++ that are mapped now, if they have the
// symbol.
void replace_random_device(const Thread& thread);

// Returns the "stacks" of the driver protocol, without running any thread. A thread is in a call if
// its stack has the function with the symbol `call_symbol`.
nlohmann::json native_stacks(const std::list<Thread>& threads, const std::string& call_symbol);

}  // namespace holdfast::runtime
