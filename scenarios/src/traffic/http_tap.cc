#include "scenarios/src/traffic/http_tap.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <utility>

#include "reports/text/plain_text.h"
#include "scenarios/src/traffic/secrets.h"

namespace holdfast::traffic {
namespace {

using Responses = std::deque<Response>;

std::string body_of(const std::string& response) {
  const std::size_t end = response.find("\r\n\r\n");
  if (end == response.npos) return "";
  std::string rest = response.substr(end + 4);
  if (!boost::icontains(response.substr(0, end), "\nTransfer-Encoding: chunked")) return rest;

  static const RE2 chunk(R"((?:\r\n)?([[:xdigit:]]+).*\n)");
  std::string body;
  std::size_t size = 0;
  for (re2::StringPiece unread(rest); RE2::Consume(&unread, chunk, RE2::Hex(&size));) {
    size = std::min(size, unread.size());
    body.append(unread.data(), size);
    unread.remove_prefix(size);
  }
  return body;
}

}  // namespace

std::string describe_responses(const Responses& responses) {
  std::map<int, int> counts;
  for (const Response& response : responses) ++counts[response.status];
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const auto& [status, count] : counts) {
    parts.push_back(fmt::format("{} got {}", count,
                                status == 0 ? "no response" : "status " + std::to_string(status)));
  }

  const Response& example = *std::ranges::max_element(responses, {}, &Response::status);
  if (example.status == 0) return report::listed(parts);

  static const RE2 token(R"([\w+=-]{20,})");  // A response to a login has a secret.
  std::string line = masked(line_of(example));
  RE2::GlobalReplace(&line, token, "***");
  return fmt::format("{}. For example: {:.300}", report::listed(parts), line);
}

Responses broken_route(const Traffic& traffic) {
  // Other statuses, such as 403 and 409, may be the refusals that the user wants to test.
  constexpr std::array kMistakes{401, 404, 405, 415, 422, 500};
  static const RE2 values(R"([\w-]*\d[\w-]*|\?.*)");
  std::map<std::string, Responses> routes;
  for (const Response& response : traffic.responses) {
    // A script may poll any path with GET, just to wait until a copy is up.
    if (!traffic.scripts.empty() && response.request.starts_with("GET ")) continue;
    std::string route = response.request;
    RE2::GlobalReplace(&route, values, "?");
    routes[route].push_back(response);
  }

  const auto is_mistake = [&](const Response& one) {
    return std::ranges::count(kMistakes, one.status) > 0;
  };
  for (const auto& [route, responses] : routes) {
    if (std::ranges::all_of(responses, is_mistake)) return responses;
  }
  return {};
}

void HttpTap::received(int socket, const std::string& bytes) {
  static const RE2 start(R"(^([A-Z]+ \S+) HTTP/1)");
  const auto found = connections_.find(socket);
  if (found == connections_.end()) return;
  const bool is_body = found->second.latest != nullptr && found->second.latest->status == 0;
  std::string request;
  if (is_body || !RE2::PartialMatch(bytes, start, &request)) return;
  found->second = {&traffic_.responses.emplace_back(Response{request, ++requests_}), true};
}

int HttpTap::read(int socket) {
  const auto found = connections_.find(socket);
  const bool begins = found != connections_.end() && std::exchange(found->second.is_unread, false);
  return begins ? found->second.latest->number : 0;
}

const Response* HttpTap::written(int socket, const std::string& bytes) {
  constexpr std::size_t kKeptBytes = 8192;  // This holds the reply of an API, but not a download.
  static const RE2 interim(R"((?s)^(HTTP/\S+ 10[023].*?\r\n\r\n)+)"),
      status(R"(^HTTP/\S+ (101|[2-5]\d\d))");
  const auto found = connections_.find(socket);
  if (found == connections_.end() || found->second.latest == nullptr) return nullptr;

  Response& response = *found->second.latest;
  response.bytes.append(bytes, 0, kKeptBytes - response.bytes.size());
  if (response.status != 0) return nullptr;
  RE2::Replace(&response.bytes, interim, "");
  return RE2::PartialMatch(response.bytes, status, &response.status) ? &response : nullptr;
}

const Response* HttpTap::closed(int socket) {
  const auto connection = connections_.extract(socket);
  const Response* const response = connection.empty() ? nullptr : connection.mapped().latest;
  return response != nullptr && response->status == 0 ? response : nullptr;
}

std::string line_of(const Response& response) {
  std::string body = body_of(response.bytes);
  body.erase(body.find_last_not_of("\r\n") + 1);
  std::ranges::replace_if(body, [](unsigned char byte) { return byte < ' '; }, ' ');
  return fmt::format("{} {} {}", response.status, response.request, body);
}

}  // namespace holdfast::traffic
