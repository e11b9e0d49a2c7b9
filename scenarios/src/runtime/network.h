// The program's network. No socket of the program is an Internet socket, so no packet can leave.
//
// A TCP or UDP socket is really a Unix socket whose other end the supervisor holds. The kernel thus
// implements reading, writing and polling. While a TCP connection is not established, filler bytes
// keep the send buffer full, so that the socket is not writable.
#pragma once

#include <netinet/in.h>

#include <deque>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/runtime/thread.h"

namespace holdfast::runtime {

// The DNS server inside the runtime. Simulated hosts have the addresses after it. RFC 2544 reserves
// this range for tests.
inline constexpr const char* kNameServer = "198.18.0.1";
inline constexpr std::uint16_t kRedisPort = 6379;

// What the program has done with a TCP connection.
struct Traffic {
  enum class Kind : std::uint8_t { connect, write, close };
  Kind kind;
  int connection;         // Counted from 1.
  std::string text = {};  // The host or the bytes.
};

// The methods that take a thread handle its current system call. Any use of the network other than
// a connection to a simulated host, or a lookup of one, throws an error that has the address.
class Network {
 public:
  // Makes `host` reachable, and returns its IPv4 address. Port 6379 of 127.0.0.1 also leads to the
  // first host.
  std::string add_host(const std::string& host);
  // Returns true if the program has connected to that port.
  bool has_used_localhost() const { return has_used_localhost_; }

  Outcome open(Thread& thread);
  Outcome connect(Thread& thread);
  Outcome send_to(Thread& thread);
  // Handles options, bind(), listen() and the calls that return an address.
  Outcome control(Thread& thread);
  // Handles a read that cannot block, of any kind of descriptor with this inode.
  Outcome receive(Thread& thread, ino_t inode);

  // These pass an event of the simulated network to the program. They ignore a closed connection.
  void establish(int connection);
  void deliver(int connection, const std::string& bytes);
  void sever(int connection, int error);
  void sever_all();

  // Moves data in both directions, answers DNS queries, and appends to `traffic`. Returns true if a
  // thread may now be able to continue.
  bool exchange(std::vector<Traffic>& traffic);

 private:
  enum class Phase : std::uint8_t { created, connecting, established, confirmed, closed };
  struct Socket {
    ino_t inode;  // Of the program's end.
    Stream peer;
    bool is_datagram;
    Phase phase = Phase::created;  // `confirmed` means that connect() has reported its result.
    int connection = 0;
    int error = 0;  // For SO_ERROR or the next read.
    sockaddr_in address{};
  };

  Socket* find(ino_t inode);
  Socket* socket_of(const Thread& thread);
  Socket* open_connection(int connection);
  bool collect(Socket& socket, short events);
  std::string answer_query(const std::string& query);

  std::vector<std::string> hosts_;  // In the order of their addresses.
  std::set<std::string> reachable_;
  std::deque<Socket> sockets_;
  std::vector<Traffic> traffic_;
  int connections_ = 0;
  bool has_used_localhost_ = false;
};

}  // namespace holdfast::runtime
