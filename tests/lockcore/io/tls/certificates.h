// Creates a CA and certificates for one test with the openssl command.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

#include "tests/lockcore/io/redis_under_test.h"

namespace holdfast::test {

struct Certificate {
  std::string file;
  std::string key;
};

class Authority {
 public:
  Authority() {
    openssl("req -x509 -days 2 -subj '/CN=An authority' " + fresh_key("ca") + " -out ca.crt");
  }
  Authority(const Authority&) = delete;
  Authority& operator=(const Authority&) = delete;

  std::string file() const { return path("ca.crt"); }
  // Returns a CA directory prepared with `openssl rehash`.
  std::string folder() const {
    std::filesystem::create_directory(folder_ / "authorities");
    std::filesystem::copy_file(file(), folder_ / "authorities/ca.crt",
                               std::filesystem::copy_options::overwrite_existing);
    openssl("rehash authorities");
    return path("authorities");
  }
  // Issues a certificate for `names`, such as "DNS:redis.example,IP:127.0.0.1". If `days` is 0, the
  // certificate is already expired.
  Certificate issue(const std::string& name, const std::string& names, int days = 2) const {
    std::ofstream(folder_ / "names") << "subjectAltName=" << names << "\n";
    openssl("req -new -subj '/CN=" + name + "' " + fresh_key(name) + " -out request");
    openssl("x509 -req -in request -CA ca.crt -CAkey ca.key -CAcreateserial -extfile names -days " +
            std::to_string(days) + " -out " + name + ".crt");
    return {path(name + ".crt"), path(name + ".key")};
  }
  // Writes a file in the CA's directory and returns its path.
  std::string write(const std::string& name, const std::string& content) const {
    std::ofstream(folder_ / name) << content;
    return path(name);
  }
  std::string path(const std::string& name) const { return folder_ / name; }
  void openssl(const std::string& arguments) const {
    const std::string command =
        "cd '" + folder_.path() + "' && openssl " + arguments + " >>log 2>&1";
    if (std::system(command.c_str()) != 0) throw std::runtime_error("openssl " + arguments);
  }

 private:
  static std::string fresh_key(const std::string& name) {
    return "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout " + name + ".key";
  }

  TestFolder folder_;
};

}  // namespace holdfast::test
