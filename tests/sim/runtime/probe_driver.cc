// A live driver without a lock, for the tests of the simulation runtime. The key of an acquire
// names an experiment, and the token is its result. Most experiments also run natively. Without an
// argument, it refuses snapshots.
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
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <random>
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
const unsigned device_at_boot = std::random_device()();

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

// These are nested before a snapshot. One member is older than its set, and one is newer.
const int inner_set = epoll_create1(0), outer_set = epoll_create1(0), middle_set = epoll_create1(0);

void watch(int set, int member) {
  epoll_event readable{EPOLLIN, {}};
  epoll_ctl(set, EPOLL_CTL_ADD, member, &readable);
}

// Returns the number of events in the outer set, before and after the inner one gets an event.
string use_nested_sets() {
  epoll_event ready{};
  const int before = epoll_wait(outer_set, &ready, 1, 0);
  watch(inner_set, eventfd(1, 0));
  return to_string(before) + "," + to_string(epoll_wait(outer_set, &ready, 1, 0));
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

string end_of_timeout() {
  const auto deadline = std::chrono::steady_clock::now() + 20ms;
  poll(nullptr, 0, 20);
  return std::chrono::steady_clock::now() > deadline ? "late" : "exact";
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

// More than a pipe or a socket holds. No part of it repeats at a power of two.
const string large = [] {
  string text;
  for (int number = 0; text.size() < 1'000'000; ++number) text += to_string(number);
  return text;
}();

string read_to_end(int input) {
  string all;
  char bytes[10'000];
  for (ssize_t count = 0; (count = read(input, bytes, sizeof bytes)) > 0;) {
    all.append(bytes, static_cast<std::size_t>(count));
  }
  return all;
}

string describe_write(ssize_t count) {
  if (count < 0) return error_name();
  return count == std::ssize(large) ? "whole" : "partial";
}

// Writes with one call, of which the reader takes nothing for 100 ms. `how` says what else happens.
string write_large(const string& how) {
  int ends[2] = {};
  const bool is_socket = how == "send" || how == "sendmsg" || how == "timeout";
  if ((is_socket ? socketpair(AF_UNIX, SOCK_STREAM, 0, ends) : pipe(ends)) != 0)
    return error_name();
  const timeval limit{0, 20'000};
  if (how == "timeout") setsockopt(ends[1], SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGUSR1, [](int) {});

  string received;
  std::thread reader([&, writer = pthread_self()] {
    std::this_thread::sleep_for(100ms);
    if (how == "signal" || how == "ignored-signal") {
      pthread_kill(writer, how == "signal" ? SIGUSR1 : SIGWINCH);
    }
    std::this_thread::sleep_for(400ms);
    if (how != "closed") received = read_to_end(ends[0]);
    close(ends[0]);
  });

  char* const bytes = const_cast<char*>(large.data());
  iovec parts[] = {{bytes, 70'001}, {bytes, 0}, {bytes + 70'001, large.size() - 70'001}};
  msghdr message{};
  message.msg_iov = parts;
  message.msg_iovlen = 3;
  ssize_t count = 0;
  if (how == "send") {
    count = send(ends[1], bytes, large.size(), 0);
  } else {
    count = how == "sendmsg" ? sendmsg(ends[1], &message, 0) : writev(ends[1], parts, 3);
  }

  string result = describe_write(count);
  if (how == "closed") result += " " + describe_write(write(ends[1], bytes, 1));
  close(ends[1]);
  reader.join();
  return received == large.substr(0, static_cast<std::size_t>(count)) ? result + " intact" : result;
}

// Waits for a range that a child process holds for 2 s. With "alarm", a signal arrives after 1 s.
string lock_range(const string& how) {
  const int file = fileno(tmpfile());
  const flock whole{F_WRLCK, SEEK_SET, 0, 0, 0};
  const pid_t child = fork();
  if (child == 0) _exit(fcntl(file, F_SETLKW, &whole) + static_cast<int>(sleep(2)));
  for (flock holder = whole; fcntl(file, F_GETLK, &holder) == 0 && holder.l_type == F_UNLCK;) {
    holder = whole;
    std::this_thread::sleep_for(1ms);
  }

  struct sigaction action{};
  action.sa_handler = [](int) {};
  sigaction(SIGALRM, &action, nullptr);
  if (how == "alarm") alarm(1);
  const bool is_refused = fcntl(file, F_SETLK, &whole) != 0;
  const string result = fcntl(file, F_SETLKW, &whole) == 0 ? "locked" : error_name();
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  return is_refused ? result : "not held";
}

// Sends a large request to a server in this process, which echoes it after its end.
template <class Address>
string use_own_server(int family, Address address, socklen_t size) {
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  const int listener = socket(family, SOCK_STREAM, 0), client = socket(family, SOCK_STREAM, 0);
  if (bind(listener, generic, size) != 0 || listen(listener, 1) != 0) return error_name();
  getsockname(listener, generic, &size);
  if (connect(client, generic, size) != 0) return error_name();

  const std::jthread server([listener] {
    std::this_thread::sleep_for(100ms);
    const int connection = accept(listener, nullptr, nullptr);
    const string request = read_to_end(connection);
    send(connection, request.data(), request.size(), 0);
    close(connection);
  });
  send(client, large.data(), large.size(), 0);
  shutdown(client, SHUT_WR);
  std::this_thread::sleep_for(100ms);
  return read_to_end(client) == large ? "echoed" : "damaged";
}

string use_own_socket(const string& family) {
  if (family == "tcp") return use_own_server(AF_INET, ipv4("127.0.0.1", 0), sizeof(sockaddr_in));
  char folder[] = "/tmp/holdfast-probe-XXXXXX";
  if (mkdtemp(folder) == nullptr || chdir(folder) != 0) return error_name();
  string result = use_own_server(AF_UNIX, sockaddr_un{AF_UNIX, "own"}, sizeof(sockaddr_un));
  unlink("own");
  rmdir(folder);
  return result;
}

// Binds a name, or an abstract one after "@", as a server does. Leaves the socket open.
string bind_name(const string& name, int type) {
  sockaddr_un address{AF_UNIX, {}}, reported{};
  name.copy(address.sun_path, sizeof address.sun_path - 1);
  if (name[0] == '@') address.sun_path[0] = 0;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;

  const int first = socket(AF_UNIX, type, 0), second = socket(AF_UNIX, type, 0);
  if (bind(first, generic, size) != 0) return error_name();
  if (bind(second, generic, size) == 0) return "bound twice";
  getsockname(first, reinterpret_cast<sockaddr*>(&reported), &size);
  if (memcmp(&address, &reported, sizeof address) != 0) return "renamed";
  if (name[0] == '@') return "bound";

  struct stat status{};
  const char* const path = name.c_str();
  const bool works = chmod(path, 0600) == 0 && chown(path, getuid(), getgid()) == 0 &&
                     lstat(path, &status) == 0 && unlink(path) == 0 &&
                     bind(second, generic, size) == 0;
  if (!works) return error_name();
  return status.st_mode == (S_IFSOCK | 0600) ? "bound" : "wrong mode";
}

string read_own_entry() {
  string name;
  std::thread([&name] {
    prctl(PR_SET_NAME, "worker");
    const string folder = "/proc/" + to_string(getpid()) + "/task/" + to_string(gettid());
    struct stat status{};
    if (stat(folder.c_str(), &status) != 0) return;
    name = read_to_end(open((folder + "/comm").c_str(), O_RDONLY));
  }).join();
  return name.substr(0, name.find('\n'));
}

// Reads the files from which go-zero computes the load, before and after some computation.
string watch_load() {
  const auto read_files = [] {
    return read_to_end(open("/proc/stat", O_RDONLY)) +
           read_to_end(open("/sys/fs/cgroup/cpu.stat", O_RDONLY));
  };
  if (!read_to_end(open(("/proc/" + to_string(getpid()) + "/cgroup").c_str(), O_RDONLY)).empty()) {
    return "in a cgroup";
  }
  const string before = read_files();
  compute();
  return read_files() == before ? "steady" : "changed";
}

// Waits for a System V semaphore, which the runtime does not simulate.
string wait_for_semaphore(int semaphore) {
  std::thread([semaphore] {
    prctl(PR_SET_NAME, "waiter");
    sembuf down{0, -1, 0};
    semop(semaphore, &down, 1);
  }).join();
  return "returned";
}

// Attaches the segment with this key, which it creates if necessary.
string attach_segment(key_t key) {
  const int segment = shmget(key, 4096, IPC_CREAT | 0600);
  return shmdt(shmat(segment, nullptr, 0)) == 0 ? "attached" : error_name();
}

string set_up_asynchronous_io() {
  unsigned long context = 0;
  return syscall(SYS_io_setup, 1, &context) == 0 ? "available" : error_name();
}

string experiment(const string& name, const string& argument) {
  if (name == "race") return race();
  if (name == "spin") return spin();
  if (name == "count-in-memory") return count_in_memory();
  if (name == "count-atomically") return count_atomically();
  if (name == "compute") return compute();
  if (name == "condition") return wait_on_condition();
  if (name == "descriptors") return wait_on_descriptors();
  if (name == "timeout") return end_of_timeout();
  if (name == "interrupt") return interrupt_read(argument);
  if (name == "entropy") return entropy();
  if (name == "random-device") return to_string(std::random_device()() ^ device_at_boot);
  if (name == "boot-token") return "boot-" + drawn_at_boot;
  if (name == "ping") return ping(argument);
  if (name == "shell") return run_shell();
  if (name == "write") return write_large(argument);
  if (name == "lock-range") return lock_range(argument);
  if (name == "own-socket") return use_own_socket(argument);
  if (name == "bind") return bind_name(argument, SOCK_STREAM);
  if (name == "bind-datagram") return bind_name(argument, SOCK_DGRAM);
  if (name == "load") return watch_load();
  if (name == "own-proc") return read_own_entry();
  if (name == "semaphore") return wait_for_semaphore(atoi(argument.c_str()));
  if (name == "segment") return attach_segment(atoi(argument.c_str()));
  if (name == "asynchronous-io") return set_up_asynchronous_io();
  if (name == "old-thread") return use_old_thread();
  if (name == "old-duplicate") {
    epoll_ctl(same_events, EPOLL_CTL_DEL, event, nullptr);
    return epoll_ctl(events, EPOLL_CTL_DEL, event, nullptr) == 0 ? "separate" : "same";
  }
  if (name == "old-nested-sets") return use_nested_sets();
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
  watch(outer_set, middle_set);
  watch(middle_set, inner_set);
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
