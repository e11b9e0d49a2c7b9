// TLS below a connection: what the rest of this folder knows of OpenSSL and hiredis_ssl, which a
// build may lack. Internal to this folder.
#pragma once

#include <hiredis/hiredis.h>

#include <cstdint>
#include <memory>
#include <string>

#include <holdfast/tls_options.h>

namespace holdfast::detail {

enum class Handshake : std::uint8_t { over, wants_to_read, wants_to_write, failed };

// The TLS of one hiredis context, which owns what lies below: not used after the context.
class TlsSession {
 public:
  virtual ~TlsSession() = default;

  // As far as the socket lets it. Once it is over, hiredis' own reading and writing go on.
  virtual Handshake shake() = 0;
  bool is_established() const noexcept { return established_; }

  // OpenSSL takes what earlier calls of the thread left in its queue of errors, be it the caller's
  // own, for the result of the next one (SSL_get_error(3)): to be called before hiredis uses it.
  virtual void forget_errors() noexcept = 0;
  // Why the handshake failed, or the context's last reading or writing; empty when TLS does not
  // know of it. For the thread that did it, before anything else is done with TLS.
  virtual std::string failure(const redisContext& context) = 0;

 protected:
  bool established_ = false;
};

// Authorities, certificate and rules that many connections share.
class TlsContext {
 public:
  virtual ~TlsContext() = default;

  // Gives TLS to a context that is being connected to `host`. Null: it must be freed; `why` says
  // the reason.
  virtual std::unique_ptr<TlsSession> begin(redisContext& context, const std::string& host,
                                            std::string& why) = 0;
};

// Throws LockError: unsupported, when it is not built in; invalid, when a file cannot be used.
std::shared_ptr<TlsContext> make_tls_context(const TlsOptions& options);

}  // namespace holdfast::detail
