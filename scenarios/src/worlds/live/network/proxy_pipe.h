// ProxyPipe forwards one connection between a client socket and a server socket. It is internal to
// Proxy and runs on the proxy thread.
#pragma once

#include <uv.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "lockcore/src/io/alarm.h"
#include "scenarios/src/util/uv_loop.h"
#include "scenarios/src/worlds/live/network/proxy_link.h"
#include "scenarios/src/worlds/live/network/resp_scanner.h"

namespace holdfast::live {

class ProxyPipe;

// State shared by all connections of one link.
struct LinkState {
  struct Flow {
    bool held = false;
    Duration delay{};
  };
  util::UvLoop* core = nullptr;
  Framing carries = Framing::commands;
  SocketAddress target;
  HostAlias alias;
  Flow to_server, to_client;
  bool holds_handshakes = false;  // See LinkRules.
  bool loses_packets = false;     // What is held waits for a retransmission afterwards.
  std::uint32_t drop = 0;         // Replies that are still to be dropped.
  bool then_reset = false;
  bool accepts_any_credentials = false;
  uid_t guest = 0;  // See ProxyLink::admit().
  std::vector<std::string> disabled_commands;
  std::vector<ReplyWait> reply_waits;
  LinkCounters counters;
  std::shared_ptr<RequestGate> gate;  // May be null.
  std::set<ProxyPipe*> pipes;
  RequestLog requests;
  // Called when a connection to the target fails or closes, since the target may be down.
  std::function<void()> on_target_error;
};

// A pipe deletes itself once both of its sockets have closed.
class ProxyPipe {
 public:
  // Accepts a pending connection from `listener` and connects to the link's target.
  static void accept(LinkState& link, uv_stream_t* listener);

  // Delivers the queued messages that are no longer held or delayed.
  void pump();
  void stall(bool stalled) {
    stalled_ = stalled;
    pump();
  }
  // Closes both sockets, with RST if `reset` is true.
  void close(bool reset);
  bool has_server_closed() const { return server_closed_; }
  void count(LinkCounters& counters) const;

 private:
  struct Message {
    std::string bytes;
    Instant arrived{}, due{};
    bool end = false;    // Marks that the source closed the connection.
    bool reset = false;  // The source closed it with RST.
  };
  struct Stream {
    uv_tcp_t* source;
    uv_tcp_t* sink;
    LinkState::Flow* rules;
    LinkCounters::Flow* counters;
    bool framed;
    bool ready = false;  // The sink is connected.
    std::string partial = {};
    RespScanner scanner = {};
    std::deque<Message> queue = {};
    holdfast::detail::Alarm timer = {};
    std::optional<Instant> lost_at = {};  // When a partition first swallowed the next message.
    bool was_held = false;                // The latest attempt to deliver that message was held.
  };

  explicit ProxyPipe(LinkState& link);

  // Returns false if the connection's handshake is still lost, or waits for a retransmission.
  bool complete_handshake();
  void connect();
  void connected(int status);
  void note_source_port();
  void start_reading(Stream& stream);
  void received(Stream& stream, std::string_view bytes);
  void ended(Stream& stream, bool reset);
  void enqueue(Stream& stream, Message message);
  void inspect_request(std::string& request);
  void end_wait();
  bool drop_reply(const Stream& stream);
  void pump(Stream& stream);
  void deliver(Stream& stream, Message message);

  LinkState& link_;
  uv_tcp_t client_{};
  uv_tcp_t server_{};
  Stream to_server_;
  Stream to_client_;
  std::vector<ForwardedRequest>* log_ = nullptr;  // In LinkState::requests, once connected.
  bool muted_ = false;  // A reply was dropped, so all later replies must be dropped too.
  bool stalled_ = false;
  bool has_received_ = false;
  bool may_block_ = false;  // A request that may block has had no reply yet.
  std::optional<Instant> waits_since_;
  bool awaits_handshake_ = true;  // connect() has not been called yet.
  std::optional<Instant> handshake_lost_at_;
  Instant handshake_due_{};
  holdfast::detail::Alarm handshake_timer_;
  bool server_closed_ = false;
  bool closing_ = false;
  int open_handles_ = 2;
};

}  // namespace holdfast::live
