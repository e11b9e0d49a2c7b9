// Replaces tls_openssl.cc in builds without hiredis_ssl.
#include <holdfast/lock_error.h>

#include "lockcore/src/io/tls.h"

namespace holdfast {

bool tls_is_built_in() noexcept { return false; }

std::shared_ptr<detail::TlsContext> detail::make_tls_context(const TlsOptions&) {
  throw LockError(LockErrc::unsupported,
                  "TLS needs hiredis 1.x with hiredis_ssl; this library was built without it");
}

}  // namespace holdfast
