#include "scenarios/src/faults/command_counter.h"

#include <boost/algorithm/string/case_conv.hpp>
#include <utility>

namespace holdfast::faults {

std::string command_name(std::string first_word) {
  boost::to_upper(first_word, std::locale::classic());
  return first_word.starts_with("EVAL") ? "script" : first_word;
}

void CommandCounter::observe(const history::Event& event) {
  using enum history::Kind;
  // Reset the counts only once per incarnation: every caller reports the start of its process,
  // possibly after another caller has begun a call.
  if (event.is(process_started) &&
      std::exchange(incarnation_, event.incarnation()) != event.incarnation()) {
    acquires_ = releases_ = 0;
  }
  const bool is_nested =
      event.is(held_called, held_returned) && event.held_source() == history::HeldSource::reentry;
  if (event.is(acquire_called) || (is_nested && event.is(held_called))) ++acquires_;
  if (event.is(acquire_returned) || (is_nested && event.is(held_returned))) --acquires_;
  if (event.is(release_called)) ++releases_;
  if (event.is(release_returned)) --releases_;
}

model::Trigger::OnFailpoint CommandCounter::count(const std::string& process,
                                                  const std::string& name) {
  std::string command = "renewal " + name;
  if (acquires_ > 0) command = "acquire " + name;
  if (releases_ > 0) command = "release " + name;
  return {process, Failpoint::command_sent, ++counts_[command], command};
}

}  // namespace holdfast::faults
