// Decodes one connection to a service. The bytes are untrusted, and may be split anywhere.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::traffic {

struct Answer {
  std::string result = {};  // The first row, as in "7|open", or the status of an HTTP response.
  bool has_failed = false;
  bool in_transaction = false;            // The server has an open transaction afterwards.
  std::vector<std::string> columns = {};  // The column names, if the server has just sent them.
};

class Decoder {
 public:
  virtual ~Decoder() = default;
  // Returns the statements that these bytes of the client complete, with their parameters filled
  // in. Never returns a part of the login.
  virtual std::vector<std::string> sent(std::string_view bytes) = 0;
  // Returns the answers that these bytes of the server complete: one for each statement, in order.
  virtual std::vector<Answer> received(std::string_view bytes) = 0;
  virtual bool is_sql() const { return true; }
};

// Returns UTF-8 text as it is, and other bytes in hexadecimal.
std::string value_text(std::string_view bytes);

// Chooses PostgreSQL, MySQL or neither by the first bytes in either direction.
std::unique_ptr<Decoder> decoder_for(std::string_view first_bytes);

}  // namespace holdfast::traffic
