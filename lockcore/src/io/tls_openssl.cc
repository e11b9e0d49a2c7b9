// TLS by OpenSSL and hiredis_ssl. The contexts and the handshake are ours, because hiredis checks
// no names and reports a refused certificate as whatever errno says; reading and writing are its.
#include <arpa/inet.h>
#include <hiredis/hiredis.h>
#include <hiredis/hiredis_ssl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include <holdfast/lock_error.h>

#include "lockcore/src/io/sigpipe_guard.h"
#include "lockcore/src/io/tls.h"

namespace holdfast {
namespace detail {
namespace {

using SslContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;
using Ssl = std::unique_ptr<SSL, decltype(&SSL_free)>;

// The error of this thread that the others come from, in words; empties the queue.
std::string take_error() {
  const unsigned long code = ERR_peek_error();
  const char* const text = ERR_reason_error_string(code);
  // System errors have no text of OpenSSL's.
  std::string said;
  if (text != nullptr) {
    said = text;
  } else if (code != 0) {
    said = std::generic_category().message(ERR_GET_REASON(code));
  }
  ERR_clear_error();
  return said;
}

// Why there is no handshake with `name`: `said` by OpenSSL, and what it found in the certificate.
std::string no_handshake(const SSL& ssl, const std::string& name, const std::string& said) {
  std::string text = "TLS handshake with '" + name + "': " + said;
  const long verdict = SSL_get_verify_result(&ssl);
  if (verdict != X509_V_OK && SSL_get_verify_mode(&ssl) != SSL_VERIFY_NONE) {
    text += std::string(", ") + X509_verify_cert_error_string(verdict);
  }
  return text;
}

[[noreturn]] void refuse_tls(const std::string& what) {
  const std::string why = take_error();
  throw LockError(LockErrc::invalid, "TLS: " + what + (why.empty() ? "" : ": " + why));
}

bool is_address(const std::string& name) {
  std::array<unsigned char, sizeof(in6_addr)> parsed;
  return inet_pton(AF_INET, name.c_str(), parsed.data()) == 1 ||
         inet_pton(AF_INET6, name.c_str(), parsed.data()) == 1;
}

class OpenSslSession final : public TlsSession {
 public:
  OpenSslSession(SSL* ssl, std::string name) : ssl_(ssl), name_(std::move(name)) {}

  Handshake shake() override {
    ERR_clear_error();
    const int result = SSL_do_handshake(ssl_);
    const int system_error = errno;
    if (result == 1) {
      established_ = true;
      return Handshake::over;
    }
    const int kind = SSL_get_error(ssl_, result);
    if (kind == SSL_ERROR_WANT_READ) return Handshake::wants_to_read;
    if (kind == SSL_ERROR_WANT_WRITE) return Handshake::wants_to_write;
    std::string said = take_error();
    if (said.empty()) {
      said = kind == SSL_ERROR_SYSCALL && system_error != 0
                 ? std::generic_category().message(system_error)
                 : "the server closed the connection";
    }
    failure_ = no_handshake(*ssl_, name_, said);
    return Handshake::failed;
  }

  void forget_errors() noexcept override { ERR_clear_error(); }

  std::string failure(const redisContext& context) override {
    if (!failure_.empty() || context.err == 0) return failure_;
    const std::string said = take_error();
    return said.empty() ? said : "TLS: " + said;
  }

 private:
  SSL* const ssl_;  // the hiredis context's
  const std::string name_;
  std::string failure_;
};

class OpenSslContext final : public TlsContext {
 public:
  explicit OpenSslContext(const TlsOptions& options)
      : server_name_(options.server_name),
        check_(options.check),
        context_(SSL_CTX_new(TLS_client_method()), SSL_CTX_free) {
    ERR_clear_error();
    if (context_ == nullptr) refuse_tls("OpenSSL");
    SSL_CTX* const context = context_.get();
    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1) refuse_tls("TLS 1.2");
    // A write never waits for the server to say something first, nor is there ever more in memory
    // than one reading by hiredis takes (16 kB, the longest record): the socket tells of the rest.
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_read_ahead(context, 0);
    SSL_CTX_set_verify(context, check_ == TlsCheck::nothing ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                       nullptr);
    // Else OpenSSL asks at the terminal.
    SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });
    load_authorities(options);
    load_certificate(options);
  }

  std::unique_ptr<TlsSession> begin(redisContext& context, const std::string& host,
                                    std::string& why) override {
    const std::string& name = server_name_.empty() ? host : server_name_;
    ERR_clear_error();
    Ssl ssl(SSL_new(context_.get()), SSL_free);
    if (ssl == nullptr || !expect(*ssl, name)) {
      why = "TLS to '" + name + "': " + take_error();
      return nullptr;
    }
    const SigpipeGuard no_sigpipe;
    // It begins at once, and may get far where the server is near.
    if (redisInitiateSSL(&context, ssl.get()) != REDIS_OK) {
      const std::string said = take_error();
      why = no_handshake(*ssl, name, said.empty() ? context.errstr : said);
      return nullptr;
    }
    return std::make_unique<OpenSslSession>(ssl.release(), name);
  }

 private:
  bool expect(SSL& ssl, const std::string& name) const {
    const bool address = is_address(name);
    if (!address && SSL_set_tlsext_host_name(&ssl, name.c_str()) != 1) return false;
    if (check_ != TlsCheck::name) return true;
    X509_VERIFY_PARAM* const rules = SSL_get0_param(&ssl);
    X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return (address ? X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str())
                    : X509_VERIFY_PARAM_set1_host(rules, name.c_str(), name.size())) == 1;
  }

  void load_authorities(const TlsOptions& options) {
    const std::string& file = options.ca_file;
    const std::string& folder = options.ca_folder;
    if (file.empty() && folder.empty()) {
      if (SSL_CTX_set_default_verify_paths(context_.get()) != 1) refuse_tls("system's authorities");
      return;
    }
    if (!file.empty() &&
        SSL_CTX_load_verify_locations(context_.get(), file.c_str(), nullptr) != 1) {
      refuse_tls("ca_file '" + file + "'");
    }
    if (folder.empty()) return;
    // OpenSSL looks into it only when a certificate is to be checked.
    std::error_code failed;
    if (!std::filesystem::is_directory(folder, failed)) {
      refuse_tls("ca_folder '" + folder + "' is no folder");
    }
    if (SSL_CTX_load_verify_locations(context_.get(), nullptr, folder.c_str()) != 1) {
      refuse_tls("ca_folder '" + folder + "'");
    }
  }

  void load_certificate(const TlsOptions& options) {
    const std::string& file = options.certificate_file;
    const std::string& key = options.key_file;
    if (file.empty() != key.empty()) {
      refuse_tls("certificate_file and key_file: both or neither must be given");
    }
    if (file.empty()) return;
    if (SSL_CTX_use_certificate_chain_file(context_.get(), file.c_str()) != 1) {
      refuse_tls("certificate_file '" + file + "'");
    }
    if (SSL_CTX_use_PrivateKey_file(context_.get(), key.c_str(), SSL_FILETYPE_PEM) != 1) {
      refuse_tls("key_file '" + key + "'");
    }
  }

  const std::string server_name_;
  const TlsCheck check_;
  const SslContext context_;
};

}  // namespace

std::shared_ptr<TlsContext> make_tls_context(const TlsOptions& options) {
  return std::make_shared<OpenSslContext>(options);
}

}  // namespace detail

bool tls_is_built_in() noexcept { return true; }

}  // namespace holdfast
