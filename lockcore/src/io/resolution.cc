#include "lockcore/src/io/resolution.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <array>
#include <system_error>
#include <utility>

#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

bool is_numeric(const std::string& host) {
  in_addr address{};
  return host.find(':') != host.npos || inet_pton(AF_INET, host.c_str(), &address) == 1;
}

namespace {

// An IPv4 address when there is one, as hiredis prefers. Returns what getaddrinfo() does.
int look_up(const std::string& host, std::string& address) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &wanted, &found); error != 0) {
    return error;
  }
  const addrinfo* best = found;
  while (best != nullptr && best->ai_family != AF_INET) best = best->ai_next;
  if (best == nullptr) best = found;
  if (best == nullptr) return EAI_NONAME;
  std::array<char, NI_MAXHOST> text{};
  const int error = getnameinfo(best->ai_addr, best->ai_addrlen, text.data(), text.size(), nullptr,
                                0, NI_NUMERICHOST);
  freeaddrinfo(found);
  if (error == 0) address = text.data();
  return error;
}

}  // namespace

struct Resolution::Question {
  LoopCore& core;
  Done done;  // for the loop; empty once nobody wants to know
};

std::mutex& Resolution::answering() {
  static auto* const mutex = new std::mutex;  // threads may outlive the end of main()
  return *mutex;
}

Resolution::Questions& Resolution::asked() {
  static auto* const questions = new Questions;  // as above
  return *questions;
}

void Resolution::forked() { asked().clear(); }

// On its own thread.
void Resolution::ask(const std::string& host) {
  std::string address;
  std::string why;
  if (const int error = look_up(host, address); error != 0) {
    why = "'" + host + "': " + gai_strerror(error);
  }
  const std::lock_guard lock(answering());
  answer(host, address, why);
}

// Under answering().
void Resolution::answer(const std::string& host, const std::string& address,
                        const std::string& why) {
  const auto answered = asked().extract(host);
  for (const auto& question : answered.mapped()) {
    question->core.post([question, address, why] {
      const Done done = std::exchange(question->done, nullptr);
      if (done) done(address, why);
    });
    question->core.wake();
  }
}

Resolution::Resolution(LoopCore& core, std::string host, Done done)
    : host_(std::move(host)),
      question_(std::make_shared<Question>(Question{core, std::move(done)})) {
  const std::lock_guard lock(answering());
  const auto [name, is_new] = asked().try_emplace(host_);
  name->second.insert(question_);
  if (!is_new) return;
  try {
    ServiceThread("holdfast-names", [host = host_] { ask(host); }).detach();
  } catch (const std::system_error& error) {
    answer(host_, {}, error.what());
  }
}

Resolution::~Resolution() {
  question_->done = nullptr;
  const std::lock_guard lock(answering());
  const auto name = asked().find(host_);
  if (name != asked().end()) name->second.erase(question_);
}

}  // namespace holdfast::detail
