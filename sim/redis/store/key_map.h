// A map indexed by database and key name. It is ordered, so iteration is deterministic.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

struct KeyName {
  int database = 0;
  std::string name;
};
struct KeyView {
  int database = 0;
  std::string_view name;
  KeyView(int db, std::string_view key) : database(db), name(key) {}
  KeyView(const KeyName& key) : database(key.database), name(key.name) {}  // NOLINT: implicit
};
inline bool operator==(const KeyView& left, const KeyView& right) {
  return left.database == right.database && left.name == right.name;
}

struct KeyOrder {
  using is_transparent = void;
  bool operator()(const KeyView& left, const KeyView& right) const {
    if (left.database != right.database) return left.database < right.database;
    return left.name < right.name;
  }
};

template <class T>
using KeyMap = std::map<KeyName, T, KeyOrder>;

}  // namespace holdfast::sim::redis
