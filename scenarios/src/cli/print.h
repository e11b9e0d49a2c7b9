// All terminal output of the program. Any text may quote a scenario, a history or a driver, so
// every line is escaped with report::escape_terminal(). tests/lint forbids other ways to print.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::cli {

// Prints `text` to stdout and flushes it. If stdout is a terminal, keeps the colours of painted().
void print(std::string_view text);

// Prints a line, or the lines of a stack trace, to stderr.
void print_note(std::string_view text);

// Replaces the progress line on stderr. Does nothing unless stderr is a terminal.
void show_status(std::string_view status);

// Prints `problem`, if there is one, as one line on stderr. Returns true if there is.
bool print_error(const std::optional<std::string>& problem);

// Prints each error or warning as one line on stderr. Returns true if there are any.
bool print_all(const std::vector<model::ParseError>& messages);

// Prints the warnings of a scenario that is about to run, and says if it uses the default clients.
void print_warnings(const model::Scenario& scenario);

// Returns why stdout could not be written, or nullopt. A closed pipe, as in `holdfast list | head`,
// is not an error.
std::optional<std::string> output_error();

}  // namespace holdfast::cli
