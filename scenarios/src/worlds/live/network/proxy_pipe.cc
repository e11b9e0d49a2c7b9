#include "scenarios/src/worlds/live/network/proxy_pipe.h"

#include <fmt/format.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/replace.hpp>
#include <memory>
#include <utility>

#include "scenarios/src/worlds/live/process/descriptor_limit.h"
#include "scenarios/src/worlds/live/shim/peer_user.h"
#include "sim/core/retransmission.h"
#include "sim/redis/text/letter_case.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::live {
namespace {

// libuv handles one read at a time, so all sockets can share one buffer.
void allocate_buffer(uv_handle_t*, std::size_t, uv_buf_t* buffer) {
  thread_local char bytes[1 << 16];
  *buffer = uv_buf_init(bytes, sizeof bytes);
}

// Makes the name of a command unknown to the server. It is removed from the server's error.
constexpr std::string_view kDisabledMark = "-disabled-by-holdfast";

struct Write {
  uv_write_t request{};
  std::string bytes;
};

std::string encoded_request(const std::vector<std::string>& words) {
  std::string request = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) request += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return request;
}

// Returns the words of AUTH or HELLO with other credentials.
std::vector<std::string> as_default_user(const Command& command) {
  std::vector<std::string> words;
  for (std::size_t i = 0; i < command.size(); ++i) {
    words.emplace_back(command[i]);
    if (!sim::redis::equals_lowercase(command[i], "auth") || i + 1 == command.size()) continue;
    words.insert(words.end(), {"default", "any"});
    i += 2;
  }
  return words;
}

// Returns true for a command whose reply may rightly be late or missing.
bool may_block(std::string_view name) {
  constexpr std::array kBeginnings{"bl",    "br",    "bz",     "wait",
                                   "xread", "debug", "client", "shutdown"};
  return std::ranges::any_of(kBeginnings,
                             [name](const char* one) { return name.starts_with(one); });
}

// Returns for how long the latest data has been in the socket. On a busy host, that is a part of
// the wait which the proxy would not see.
Duration age_of_data(const uv_tcp_t& socket) {
  uv_os_fd_t fd = -1;
  uv_fileno(reinterpret_cast<const uv_handle_t*>(&socket), &fd);
  tcp_info info{};
  socklen_t length = sizeof info;
  getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length);
  return std::chrono::milliseconds(info.tcpi_last_data_recv);
}

// Returns when the kernel would next send a packet again that it first sent at `lost_at`.
Instant next_retransmission(const sim::Backoff& backoff, Instant lost_at) {
  return lost_at + backoff.first_attempt_after(os::host_now() - lost_at);
}

}  // namespace

void HostAlias::rewrite(std::string& reply) const {
  constexpr std::string_view kLoopback = "127.0.0.1";
  const auto is_named = [&](const std::string& port) { return reply.find(port) != reply.npos; };
  if (std::ranges::none_of(ports, is_named)) return;
  for (auto at = reply.find(kLoopback); at != reply.npos; at = reply.find(kLoopback, at + 1)) {
    reply.replace(at, kLoopback.size(), host);
  }
}

ProxyPipe::ProxyPipe(LinkState& link)
    : link_(link),
      to_server_{&client_, &server_, &link.to_server, &link.counters.to_server,
                 link.carries == Framing::commands},
      to_client_{&server_,
                 &client_,
                 &link.to_client,
                 &link.counters.to_client,
                 link.carries == Framing::commands,
                 true} {
  uv_tcp_init(link.core->uv(), &client_);
  uv_tcp_init(link.core->uv(), &server_);
  client_.data = server_.data = this;
  link.pipes.insert(this);
}

void ProxyPipe::accept(LinkState& link, uv_stream_t* listener) {
  link.counters.lacked_descriptors |= !has_spare_descriptors();
  auto* const pipe = new ProxyPipe(link);
  if (uv_accept(listener, reinterpret_cast<uv_stream_t*>(&pipe->client_)) != 0) {
    return pipe->close(false);
  }
  uv_os_fd_t fd = -1;
  uv_fileno(reinterpret_cast<uv_handle_t*>(&pipe->client_), &fd);
  if (holdfast_is_from_stranger(fd, link.guest) != 0) return pipe->close(false);

  ++link.counters.connections;
  uv_tcp_nodelay(&pipe->client_, 1);
  pipe->start_reading(pipe->to_server_);
  pipe->pump();
}

// Starts connecting to the link's target. Requests wait in their queue until that succeeds. If it
// fails, the client's connection is reset.
void ProxyPipe::connect() {
  if (link_.target.storage.ss_family == AF_UNIX) {
    // This never waits. libuv lets a TCP handle adopt any stream socket.
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || uv_tcp_open(&server_, fd) != 0) return close(true);
    return connected(::connect(fd, link_.target.get(), link_.target.length));
  }

  auto* const request = new uv_connect_t;
  const auto on_connect = [](uv_connect_t* done, int status) {
    const std::unique_ptr<uv_connect_t> freed(done);
    auto& pipe = *static_cast<ProxyPipe*>(done->handle->data);
    if (pipe.closing_) return;
    if (status == 0) pipe.note_source_port();
    pipe.connected(status);
  };
  if (uv_tcp_connect(request, &server_, link_.target.get(), on_connect) != 0) {
    delete request;
    close(true);
  }
}

// `status` is negative if the attempt has failed.
void ProxyPipe::connected(int status) {
  if (status < 0) {
    link_.on_target_error();
    return close(true);
  }

  uv_tcp_nodelay(&server_, 1);
  to_server_.ready = true;
  start_reading(to_client_);
  pump(to_server_);
}

void ProxyPipe::note_source_port() {
  uv_os_fd_t fd = -1;
  uv_fileno(reinterpret_cast<uv_handle_t*>(&server_), &fd);
  if (const auto port = local_port(fd)) {
    log_ = &link_.requests[{*port, os::host_now()}];
  }
}

// Passes the data from the stream's source to received(), and its end or failure to ended().
void ProxyPipe::start_reading(Stream& stream) {
  const auto on_read = [](uv_stream_t* source, ssize_t count, const uv_buf_t* buffer) {
    auto& pipe = *static_cast<ProxyPipe*>(source->data);
    const bool from_client = source == reinterpret_cast<uv_stream_t*>(&pipe.client_);
    Stream& read = from_client ? pipe.to_server_ : pipe.to_client_;
    if (count > 0) {
      pipe.received(read, std::string_view(buffer->base, static_cast<std::size_t>(count)));
    } else if (count < 0) {
      uv_read_stop(source);
      pipe.ended(read, count != UV_EOF);
    }
  };

  uv_read_start(reinterpret_cast<uv_stream_t*>(stream.source), allocate_buffer, on_read);
}

// Queues the bytes that arrived on `stream`, and delivers what is due. RESP traffic is split into
// whole messages, so that the gate can count requests and a fault can drop single replies.
void ProxyPipe::received(Stream& stream, std::string_view bytes) {
  if (&stream == &to_server_ && !std::exchange(has_received_, true) && stream.framed) {
    link_.counters.has_seen_tls |= sim::redis::RequestParser().is_tls_handshake(bytes);
  }
  stream.partial.append(bytes);

  std::size_t begin = 0;
  while (stream.framed && !closing_) {
    const std::string_view rest = std::string_view(stream.partial).substr(begin);
    const std::size_t length = stream.scanner.scan(rest);
    if (length == RespScanner::kMalformed) stream.framed = false;
    if (length == 0 || length == RespScanner::kMalformed) break;

    begin += length;
    if (&stream == &to_server_ && link_.gate) link_.gate->offer(rest.substr(0, length));
    if (!drop_reply(stream)) enqueue(stream, {std::string(rest.substr(0, length))});
  }
  if (closing_) return;

  // Keep an incomplete message for the next read. Traffic that is not RESP is forwarded as it is.
  stream.partial.erase(0, begin);
  if (!stream.framed && !stream.partial.empty()) {
    enqueue(stream, {std::exchange(stream.partial, {})});
  }
  pump(stream);
}

// Returns true if the message just received is a reply that must be dropped. May close the pipe.
bool ProxyPipe::drop_reply(const Stream& stream) {
  if (&stream != &to_client_) return false;
  if (link_.drop == 0 && !muted_) return false;

  ++link_.counters.dropped;
  muted_ = true;
  const bool was_last = link_.drop == 1;
  if (link_.drop > 0) --link_.drop;
  if (was_last && link_.then_reset) close(true);
  return true;
}

// Queues the close of the stream's source behind its data, so that faults delay the close too.
void ProxyPipe::ended(Stream& stream, bool reset) {
  if (awaits_handshake_) return close(false);
  if (&stream == &to_client_) {
    server_closed_ = true;
    link_.on_target_error();
  }
  enqueue(stream, {.bytes = {}, .end = true, .reset = reset});
  pump(stream);
}

// Queues a message with the link's current delay. It never overtakes an earlier message.
void ProxyPipe::enqueue(Stream& stream, Message message) {
  message.arrived = os::host_now();
  message.due = message.arrived + stream.rules->delay;
  if (!stream.queue.empty()) message.due = std::max(message.due, stream.queue.back().due);
  if (stream.rules->held && !message.end) ++stream.counters->held;
  if (stream.rules->held || stalled_ || message.due > message.arrived) ++link_.counters.impeded;
  if (&stream == &to_client_) link_.alias.rewrite(message.bytes);
  if (&stream == &to_client_ && !link_.disabled_commands.empty() &&
      message.bytes.starts_with('-')) {
    boost::replace_first(message.bytes, kDisabledMark, "");
  }
  if (&stream == &to_server_ && stream.framed) inspect_request(message.bytes);
  stream.queue.push_back(std::move(message));
}

// Begins to wait for the request's reply, and rewrites a login or a disabled command.
void ProxyPipe::inspect_request(std::string& request) {
  sim::redis::RequestParser parser;
  parser.append(request);
  Command command;
  if (parser.next(command) != sim::redis::RequestParser::Result::command || command.empty()) return;

  const std::string name = sim::redis::to_lower(command[0]);
  may_block_ |= may_block(name);
  if (!waits_since_ && !may_block_) waits_since_ = os::host_now() - age_of_data(client_);

  if (std::ranges::count(link_.disabled_commands, name) > 0) {
    std::vector<std::string> words;
    words.reserve(command.size());
    for (std::size_t i = 0; i < command.size(); ++i) words.emplace_back(command[i]);
    words.front() += kDisabledMark;
    request = encoded_request(words);
  } else if (link_.accepts_any_credentials && (name == "auth" || name == "hello")) {
    request = encoded_request(as_default_user(command));
  }
}

void ProxyPipe::end_wait() {
  if (waits_since_ && !muted_) link_.reply_waits.push_back({*waits_since_, os::host_now()});
  waits_since_.reset();
  may_block_ = false;
}

bool ProxyPipe::complete_handshake() {
  handshake_timer_.cancel();
  if (link_.holds_handshakes && (link_.to_server.held || link_.to_client.held)) {
    ++link_.counters.impeded;
    if (link_.loses_packets && !handshake_lost_at_) handshake_lost_at_ = os::host_now();
    handshake_due_ = {};
    return false;
  }

  if (handshake_lost_at_ && handshake_due_ == Instant()) {
    handshake_due_ = next_retransmission(sim::kHandshakeBackoff, *handshake_lost_at_);
  }
  if (handshake_due_ > os::host_now()) {
    handshake_timer_.set(*link_.core, handshake_due_, [this] { pump(); });
    return false;
  }

  awaits_handshake_ = false;
  connect();
  return true;
}

void ProxyPipe::pump() {
  if (awaits_handshake_ && !complete_handshake()) return;
  pump(to_server_);
  if (!closing_) pump(to_client_);
}

// Delivers the stream's messages in order, as far as the faults allow. Sets a timer if the next one
// is delayed, or if a closed gate has to be polled.
void ProxyPipe::pump(Stream& stream) {
  stream.timer.cancel();
  if (stream.rules->held && stream.ready && !stream.queue.empty()) {
    stream.was_held = true;
    if (link_.loses_packets && !stream.lost_at) stream.lost_at = os::host_now();
  } else if (std::exchange(stream.was_held, false) && stream.lost_at) {
    Instant& due = stream.queue.front().due;
    due = std::max(due, next_retransmission(sim::kDataBackoff, *stream.lost_at));
  }

  while (!closing_ && !stalled_ && !stream.rules->held && stream.ready && !stream.queue.empty()) {
    const bool gated = &stream == &to_server_ && link_.gate && link_.gate->next_stop();
    const Instant due =
        gated ? os::host_now() + std::chrono::milliseconds(1) : stream.queue.front().due;
    if (gated || due > os::host_now()) {
      stream.timer.set(*link_.core, due, [this, &stream] { pump(stream); });
      return;
    }

    Message message = std::move(stream.queue.front());
    stream.queue.pop_front();
    stream.lost_at.reset();
    deliver(stream, std::move(message));
  }
}

// Writes a message to the stream's sink. If it marks the source's close, closes the pipe instead.
void ProxyPipe::deliver(Stream& stream, Message message) {
  auto* const sink = reinterpret_cast<uv_stream_t*>(stream.sink);
  if (message.end) {
    if (message.reset) return close(true);
    // Flush pending writes before closing.
    auto* const request = new uv_shutdown_t;
    const auto shut = [](uv_shutdown_t* done, int) {
      const std::unique_ptr<uv_shutdown_t> freed(done);
      static_cast<ProxyPipe*>(done->handle->data)->close(false);
    };
    if (uv_shutdown(request, sink, shut) != 0) {
      delete request;
      close(false);
    }
    return;
  }

  ++stream.counters->messages;
  if (&stream == &to_client_) end_wait();
  if (&stream == &to_server_ && stream.framed && log_ != nullptr) {
    log_->push_back({message.arrived, os::host_now(), message.bytes});
  }

  auto* const write = new Write{{}, std::move(message.bytes)};
  const uv_buf_t buffer =
      uv_buf_init(write->bytes.data(), static_cast<unsigned>(write->bytes.size()));
  write->request.data = write;
  // Write errors are ignored, because the read callback detects a closed socket.
  const auto written = [](uv_write_t* done, int) { delete static_cast<Write*>(done->data); };
  if (uv_write(&write->request, sink, &buffer, 1, written) != 0) delete write;
}

void ProxyPipe::close(bool reset) {
  if (std::exchange(closing_, true)) return;
  end_wait();
  link_.pipes.erase(this);
  to_server_.timer.cancel();
  to_client_.timer.cancel();
  handshake_timer_.cancel();
  if (reset) ++link_.counters.resets;

  const auto closed = [](uv_handle_t* handle) {
    auto* const pipe = static_cast<ProxyPipe*>(handle->data);
    if (--pipe->open_handles_ == 0) delete pipe;
  };
  for (uv_tcp_t* side : {&client_, &server_}) {
    // libuv cannot reset a socket that is still connecting or is shutting down.
    if (!reset || uv_tcp_close_reset(side, closed) != 0) {
      uv_close(reinterpret_cast<uv_handle_t*>(side), closed);
    }
  }
}

// Adds this connection to the link's counts of muted connections and queued messages.
void ProxyPipe::count(LinkCounters& counters) const {
  if (muted_) ++counters.muted;
  counters.recovers_at = std::max(counters.recovers_at, handshake_due_);
  for (const auto& [stream, flow] :
       {std::pair(&to_server_, &counters.to_server), std::pair(&to_client_, &counters.to_client)}) {
    if (stream->lost_at) {
      counters.recovers_at = std::max(counters.recovers_at, stream->queue.front().due);
    }
    for (const Message& message : stream->queue) {
      if (message.end) continue;
      ++flow->queued;
      flow->last_due = std::max(flow->last_due, message.due);
      flow->queued_bytes += message.bytes.size();
    }
  }
}

}  // namespace holdfast::live
