// A live driver without a lock, for the tests of the simulation runtime. The key of an acquire
// names an experiment, and the token is its result. Without an argument, it refuses snapshots.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using std::string;
using std::to_string;

string error_name() { return strerrorname_np(errno); }

sockaddr_in ipv4(const string& address, std::uint16_t port) {
  return {AF_INET, htons(port), {inet_addr(address.c_str())}, {}};
}

template <class Address>
int connect_to(int descriptor, const Address& address) {
  return connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

string random_word() {
  std::uint64_t word = 0;
  return getentropy(&word, sizeof word) == 0 ? to_string(word) : error_name();
}

const string drawn_at_boot = random_word();

// These exist before a snapshot. The thread adds what it reads to `total`.
const int event = eventfd(0, 0), events = epoll_create1(0);
const int same_events = dup(events);
std::atomic<std::uint64_t> total;

void add_up_events() {
  epoll_event ready{EPOLLIN, {}};
  epoll_ctl(events, EPOLL_CTL_ADD, event, &ready);
  for (eventfd_t count = 0; epoll_wait(events, &ready, 1, -1) == 1; total += count) {
    eventfd_read(event, &count);
  }
}

// Leaves the shared descriptors in a state that would break the next run.
string use_old_thread() {
  eventfd_write(event, 5);
  std::this_thread::sleep_for(1ms);
  epoll_ctl(events, EPOLL_CTL_DEL, event, nullptr);
  eventfd_write(event, 100);
  return to_string(total);
}

int old_pipe[2];  // It has one byte before a snapshot.

string take_byte() {
  char bytes[8] = {};
  return read(old_pipe[0], bytes, 7) > 0 && write(old_pipe[1], "left", 4) > 0 ? bytes
                                                                              : error_name();
}

string race() {
  std::mutex mutex;
  string order;
  const auto add = [&](char letter) {
    for (int i = 0; i < 6; ++i) {
      std::this_thread::yield();
      const std::lock_guard lock(mutex);
      order += letter;
    }
  };
  std::thread first(add, 'a'), second(add, 'b');
  first.join();
  second.join();
  return order;
}

// Waits without a system call for a thread that needs 600 us.
string spin() {
  std::atomic<bool> is_done = false;
  const std::jthread other([&] {
    std::this_thread::sleep_for(600us);
    is_done = true;
  });
  while (!is_done) {
  }
  return "done";
}

// Takes about half a CPU second without a system call.
string compute() {
  std::uint64_t state = total + 1;
  for (int i = 0; i < 300'000'000; ++i) state = (state ^ state >> 7) * 6364136223846793005U;
  return to_string(state);
}

// Counts down in memory for as long, with the same registers in each round.
string count_in_memory() {
  int left = 1'000'000'000;
#ifdef __aarch64__
  asm volatile("1: ldr w9, %0; subs w9, w9, 1; str w9, %0; mov w9, 0; b.gt 1b"
               : "+m"(left)
               :
               : "x9", "cc");
#else
  asm volatile("1: decl %0; cmpl $0, %0; jg 1b" : "+m"(left));
#endif
  return to_string(left);
}

// Before ARMv8.1, each round is a loop that retries until a store-exclusive succeeds.
string count_atomically() {
  std::atomic<int> left = 50'000'000;
  while (--left > 0) {
  }
  return to_string(left);
}

string wait_on_condition() {
  std::mutex mutex;
  std::condition_variable changed;
  std::unique_lock lock(mutex);
  changed.wait_until(lock, std::chrono::system_clock::now() + 1s);
  const std::jthread other([&] {
    std::this_thread::sleep_for(2s);
    changed.notify_one();
  });
  return changed.wait_for(lock, 1h) == std::cv_status::timeout ? "timeout" : "notified";
}

string wait_on_descriptors() {
  const int timer = timerfd_create(CLOCK_MONOTONIC, 0);
  const itimerspec period{{1, 0}, {1, 0}};
  timerfd_settime(timer, 0, &period, nullptr);
  pollfd entry{timer, POLLIN, POLLIN};
  const int polled = poll(&entry, 1, 300);
  fd_set set{};
  FD_SET(timer, &set);
  timeval limit{0, 300'000};
  const int selected = select(timer + 1, &set, nullptr, nullptr, &limit);
  if (polled != 0 || entry.revents != 0 || selected != 0 || FD_ISSET(timer, &set)) return "early";

  eventfd_t first = 0, second = 0;
  eventfd_read(timer, &first);
  std::this_thread::sleep_for(2500ms);
  eventfd_read(timer, &second);
  return to_string(first) + "," + to_string(second);
}

// A signal arrives after 1 s, and the data after 2 s.
string interrupt_read(const string& how) {
  sigset_t blocked{};
  if (how == "blocked") sigaddset(&blocked, SIGUSR1);
  pthread_sigmask(SIG_SETMASK, &blocked, nullptr);
  struct sigaction action{};
  action.sa_handler = [](int) {};
  action.sa_flags = how == "restart" ? SA_RESTART : 0;
  sigaction(SIGUSR1, &action, nullptr);
  const int input = eventfd(0, 0);
  const std::jthread other([input, reader = pthread_self()] {
    std::this_thread::sleep_for(1s);
    pthread_kill(reader, SIGUSR1);
    std::this_thread::sleep_for(1s);
    eventfd_write(input, 1);
  });
  eventfd_t count = 0;
  return eventfd_read(input, &count) == 0 ? "read" : error_name();
}

// Returns a word with the processor's cycle counter, or nothing if the kernel cannot trap it.
string cycles() {
  if (int mode = 0; prctl(PR_GET_TSC, &mode) != 0) return "";
#ifdef __aarch64__
  std::uint64_t count = 0, frequency = 0;
  asm volatile("mrs %0, cntvct_el0; mrs %1, cntfrq_el0" : "=r"(count), "=r"(frequency));
  return "tsc" + to_string(count) + "@" + to_string(frequency);
#else
  return "tsc" + to_string(__builtin_ia32_rdtsc());
#endif
}

string entropy() {
  std::uint64_t device = 0, from_kernel = 0;
  if (read(open("/dev/urandom", O_RDONLY), &device, sizeof device) < 0) return error_name();
  std::memcpy(&from_kernel, reinterpret_cast<void*>(getauxval(AT_RANDOM)), sizeof from_kernel);
  const auto now = std::chrono::steady_clock::now().time_since_epoch().count();
  return random_word() + " " + to_string(device) + " " + to_string(now) + " " + cycles() + " / " +
         drawn_at_boot + " " + to_string(from_kernel) + " " + to_string(getpid()) + " " +
         to_string(gettid() + 1);
}

// Sends a command to the host, and returns the reply.
string ping(const string& host) {
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), "6379", nullptr, &found) != 0) return "unknown host";
  const int server = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(server, found->ai_addr, found->ai_addrlen) != 0) return error_name();
  const timeval limit{2, 0};
  setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  string reply(16, '\0');
  if (write(server, "PING\n", 5) < 0 || read(server, reply.data(), 15) < 0) reply = error_name();
  close(server);
  return reply.c_str();
}

string boot_reply;  // In the mode "localhost", from a ping before the handshake.

string use_network(const string& how, const string& target) {
  const sockaddr_in address = ipv4("127.0.0.1", static_cast<std::uint16_t>(atoi(target.c_str())));
  const auto* const generic = reinterpret_cast<const sockaddr*>(&address);
  if (how == "tcp") connect_to(socket(AF_INET, SOCK_STREAM, 0), address);
  if (how == "sendto") sendto(socket(AF_INET, SOCK_DGRAM, 0), "x", 1, 0, generic, sizeof address);
  if (const int udp = socket(AF_INET, SOCK_DGRAM, 0); how == "udp") {
    connect_to(udp, address);
    send(udp, "x", 1, 0);
  }
  if (int pair[2]; how == "sendmmsg" && socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0) {
    sockaddr_un second{AF_UNIX, "/run/x"};
    mmsghdr messages[2] = {};
    messages[1].msg_hdr.msg_name = &second;
    messages[1].msg_hdr.msg_namelen = sizeof second;
    sendmmsg(pair[0], messages, 2, 0);
  }
  if (const int udp = socket(AF_INET, SOCK_DGRAM, 0); how == "dns") {
    connect_to(udp, ipv4("198.18.0.1", 53));
    send(udp, target.data(), target.size(), 0);
  }
  if (how == "unix") connect_to(socket(AF_UNIX, SOCK_STREAM, 0), sockaddr_un{AF_UNIX, "/run/x"});
  return socket(AF_INET6, SOCK_STREAM, 0) < 0 ? error_name() : "opened";
}

string run_shell() {
  FILE* const output = popen("sleep 2; echo $$ | cat; exit 7", "r");
  char line[32] = {};
  if (fscanf(output, "%31s", line) != 1) return "no output";
  return to_string(WEXITSTATUS(pclose(output))) + " " + line;
}

string experiment(const string& name, const string& argument) {
  if (name == "race") return race();
  if (name == "spin") return spin();
  if (name == "count-in-memory") return count_in_memory();
  if (name == "count-atomically") return count_atomically();
  if (name == "compute") return compute();
  if (name == "condition") return wait_on_condition();
  if (name == "descriptors") return wait_on_descriptors();
  if (name == "interrupt") return interrupt_read(argument);
  if (name == "entropy") return entropy();
  if (name == "boot-token") return "boot-" + drawn_at_boot;
  if (name == "ping") return ping(argument);
  if (name == "shell") return run_shell();
  if (name == "old-thread") return use_old_thread();
  if (name == "old-duplicate") {
    epoll_ctl(same_events, EPOLL_CTL_DEL, event, nullptr);
    return epoll_ctl(events, EPOLL_CTL_DEL, event, nullptr) == 0 ? "separate" : "same";
  }
  if (name == "old-pipe") return take_byte();
  if (name == "boot-reply") return boot_reply;
  if (name == "wall") return to_string(time(nullptr));
  if (name == "features") return to_string(getauxval(AT_HWCAP2));
  if (name == "exit") _exit(4);
  if (name == "abort") abort();
  if (name == "clock-loop") {
    const auto end = std::chrono::steady_clock::now() + 50ms;
    while (std::chrono::steady_clock::now() < end) {
    }
    return "done";
  }
  if (name == "hang") {
    if (fork() != 0) creat("hanging", 0600);
    while (access("hanging", F_OK) != 0) std::this_thread::yield();
    while (total == 0) {
    }
  }
  return use_network(name, argument);
}

// Returns the text of a field of a flat JSON object, without its quotes.
string field(const string& line, const string& name) {
  const std::size_t at =
      line.find_first_not_of('"', line.find('"' + name + "\":") + name.size() + 3);
  return line.substr(at, line.find_first_of("\",}", at) - at);
}

}  // namespace

int main(int argc, char** argv) {
  const string mode = argc > 1 ? argv[1] : "";
  // Copies of a snapshot would all see the same counter here.
  auto* const shared = static_cast<int*>(
      mmap(nullptr, sizeof(int), PROT_READ | PROT_WRITE,
           MAP_ANONYMOUS | (mode == "shared-memory" ? MAP_SHARED : MAP_PRIVATE), -1, 0));
  std::thread(add_up_events).detach();
  if (pipe(old_pipe) != 0 || write(old_pipe[1], "*", 1) != 1) return 1;

  FILE* const input = fdopen(3, "r");
  for (char line[4096]; fgets(line, sizeof line, input) != nullptr;) {
    const string type = field(line, "type");
    if (type == "hello") {
      if (mode == "localhost") boot_reply = ping("localhost");
      dprintf(3, R"({"type":"hello","protocol":1,"claim":"none","key":false%s}%c)",
              mode.empty() ? R"(,"snapshot":false)" : "", '\n');
    } else if (type == "start") {
      dprintf(3, "{\"type\":\"started\"}\n");
    } else {
      const string key = type == "acquire" ? field(line, "key") : "count";
      const std::size_t colon = key.find(':');
      const string token = key == "count" ? to_string(++*shared)
                                          : experiment(key.substr(0, colon), key.substr(colon + 1));
      dprintf(3, R"({"type":"return","id":%s,"ok":true,"token":"%s"}%c)", field(line, "id").c_str(),
              token.c_str(), '\n');
    }
  }
  _exit(0);
}
