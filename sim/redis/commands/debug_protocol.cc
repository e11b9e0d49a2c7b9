#include "sim/redis/commands/debug_protocol.h"

#include <string>

#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

Reply numbers(Reply::Type type) {
  Reply reply;
  reply.type = type;
  for (const int number : {0, 1, 2}) reply.elements.push_back(Reply::number(number));
  return reply;
}

Reply truth(bool value) {
  Reply reply;
  reply.type = Reply::Type::boolean;
  reply.integer = value ? 1 : 0;
  return reply;
}

Reply text_of(Reply::Type type, std::string_view text) {
  Reply reply;
  reply.type = type;
  reply.text = text;
  return reply;
}

Reply map() {
  Reply reply;
  reply.type = Reply::Type::map;
  for (const int number : {0, 1, 2}) {
    reply.elements.push_back(Reply::number(number));
    reply.elements.push_back(truth(number == 1));
  }
  return reply;
}

Reply push() {
  Reply reply;
  reply.type = Reply::Type::push;
  reply.elements = {Reply::bulk("server-cpu-usage"), Reply::number(42)};
  return reply;
}

struct Example {
  std::string_view type;
  Reply (*make)();
};
constexpr Example kExamples[] = {
    {"string", [] { return Reply::bulk("Hello World"); }},
    {"integer", [] { return Reply::number(12345); }},
    {"double", [] { return text_of(Reply::Type::real, "3.141"); }},
    {"bignum",
     [] { return text_of(Reply::Type::big_number, "1234567999999999999999999999999999999"); }},
    {"null", [] { return Reply(); }},
    {"array", [] { return numbers(Reply::Type::array); }},
    {"set", [] { return numbers(Reply::Type::set); }},
    {"map", map},
    {"attrib", [] { return Reply::bulk("Some real reply following the attribute"); }},
    {"push", [] { return Reply::bulk("Some real reply following the push reply"); }},
    {"verbatim", [] { return text_of(Reply::Type::verbatim, "This is a verbatim\nstring"); }},
    {"true", [] { return truth(true); }},
    {"false", [] { return truth(false); }},
};

// An attribute stands before an answer and is no part of it. Only connections that carry bytes can
// show one.
void send_attribute(Execution& run) {
  if (!run.resp3() || run.in_script || run.in_transaction) return;
  run.server.host().send_bytes(run.session,
                               "|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n");
}

}  // namespace

void show_type(Execution& run) {
  for (const Example& example : kExamples) {
    if (!same_word(run[2], example.type)) continue;
    if (example.type == "push" && !run.resp3()) {
      return run.error("ERR RESP2 is not supported by this command");
    }
    if (example.type == "push") run.server.push(run.session, push());
    if (example.type == "attrib") send_attribute(run);
    run.reply = example.make();
    return;
  }
  std::string names;
  for (const Example& example : kExamples) names.append("|").append(example.type);
  run.error("ERR Wrong protocol type name. Please use one of the following: " + names.substr(1));
}

}  // namespace holdfast::sim::redis
