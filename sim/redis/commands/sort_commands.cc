// SORT and SORT_RO: the elements of a list, set or sorted set in an order of their own, or by what
// other keys hold.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/keys/set_members.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

struct SortOptions {
  bool descending = false;
  bool alpha = false;
  bool in_order = true;  // false: as they are kept (BY a pattern without a star)
  std::int64_t offset = 0;
  std::int64_t count = -1;
  std::string_view by = {};
  std::optional<std::string_view> store = std::nullopt;  // "" is a key, too
  std::vector<std::string_view> get = {};
};

bool read_sort_options(Execution& run, SortOptions& options) {
  const bool clustered = run.server.cluster() != nullptr;
  for (std::size_t i = 2; i < run.size(); ++i) {
    const std::size_t more = run.size() - 1 - i;
    if (same_word(run[i], "asc") || same_word(run[i], "desc")) {
      options.descending = same_word(run[i], "desc");
    } else if (same_word(run[i], "alpha")) {
      options.alpha = true;
    } else if (same_word(run[i], "limit") && more >= 2) {
      if (!run.integer(i + 1, options.offset) || !run.integer(i + 2, options.count)) return false;
      i += 2;
    } else if (same_word(run[i], "store") && more >= 1 && run.spec.name == "sort") {
      options.store = run[++i];
    } else if (same_word(run[i], "by") && more >= 1) {
      options.by = run[++i];
      options.in_order = options.by.find('*') != std::string_view::npos;
      if (options.in_order && clustered) {
        run.error("ERR BY option of SORT denied in cluster mode");
        return false;
      }
    } else if (same_word(run[i], "get") && more >= 1) {
      options.get.push_back(run[++i]);
      if (clustered) {
        run.error("ERR GET option of SORT denied in cluster mode");
        return false;
      }
    } else {
      run.syntax_error();
      return false;
    }
  }
  return true;
}

// What the pattern means for an element: the key "w_*" or the field "w_*->f", the star replaced;
// "#" is the element itself.
std::optional<std::string> look_up(Execution& run, std::string_view pattern,
                                   std::string_view element) {
  if (pattern == "#") return std::string(element);
  const std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return std::nullopt;
  const std::size_t arrow = pattern.find("->", star + 1);
  const bool has_field = arrow != std::string_view::npos && arrow + 2 < pattern.size();
  const std::string_view tail =
      pattern.substr(star + 1, has_field ? arrow - star - 1 : std::string_view::npos);
  std::string name(pattern.substr(0, star));
  name.append(element).append(tail);
  const Entry* entry = run.data.read(name);
  if (entry == nullptr) return std::nullopt;
  if (!has_field) {
    if (entry->value.type != ValueType::string) return std::nullopt;
    return entry->value.text;
  }
  if (entry->value.type != ValueType::hash) return std::nullopt;
  const std::string* value = entry->value.fields.find(pattern.substr(arrow + 2));
  return value == nullptr ? std::nullopt : std::optional(*value);
}

struct Sorted {
  std::string element;
  std::optional<std::string> weight = std::nullopt;  // ALPHA with BY
  double score = 0;
  std::size_t place = 0;  // before they are sorted: equals stay in order
};

std::vector<Sorted> elements_of(const Value& value) {
  std::vector<Sorted> elements;
  const auto add = [&elements](std::string_view name) { elements.push_back({std::string(name)}); };
  if (value.type == ValueType::list) {
    for (std::size_t i = 0; i < value.list.size(); ++i) add(value.list[i]);
  } else if (value.type == ValueType::set) {
    for (const std::string_view member : members_in_order(value)) add(member);
  } else {
    for (std::size_t i = 0; i < value.sorted.size(); ++i) add(value.sorted[i].name);
  }
  return elements;
}

// What stands before a NUL. Blanks may stand before a number; no text at all is zero.
std::optional<double> score_of(std::string_view text) {
  text = shown_word(text);
  if (text.empty()) return 0;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  return parse_double(text);
}

// False after an error answer.
bool weigh(Execution& run, const SortOptions& options, std::vector<Sorted>& elements) {
  for (Sorted& each : elements) {
    std::optional<std::string> weight = each.element;
    if (!options.by.empty()) weight = look_up(run, options.by, each.element);
    if (options.alpha) {
      each.weight = std::move(weight);
      continue;
    }
    const auto score = weight ? score_of(*weight) : std::optional(0.0);
    if (!score) {
      run.error("ERR One or more scores can't be converted into double");
      return false;
    }
    each.score = *score;
  }
  return true;
}

// Texts that are not stored are compared as C does it: up to a NUL.
void put_in_order(const SortOptions& options, std::vector<Sorted>& elements) {
  const auto text_of = [&options](const Sorted& each) {
    return options.store ? std::string_view(*each.weight) : shown_word(*each.weight);
  };
  const auto is_less = [&](const Sorted& left, const Sorted& right) {
    if (options.alpha && left.weight && right.weight) return text_of(left) < text_of(right);
    if (options.alpha) return right.weight.has_value() && !left.weight;
    if (left.score != right.score) return left.score < right.score;
    return left.element < right.element;
  };
  const auto is_before = [&](const Sorted& one, const Sorted& other) {
    const Sorted& left = options.descending ? other : one;
    const Sorted& right = options.descending ? one : other;
    if (is_less(left, right)) return true;
    return !is_less(right, left) && one.place < other.place;
  };
  for (std::size_t i = 0; i < elements.size(); ++i) elements[i].place = i;
  std::sort(elements.begin(), elements.end(), is_before);
}

void enforce_key_limit(const SortOptions& options, std::vector<Sorted>& elements) {
  const auto size = static_cast<std::int64_t>(elements.size());
  const std::int64_t first = std::clamp<std::int64_t>(options.offset, 0, size);
  const std::int64_t count =
      options.count < 0 ? size - first : std::min(options.count, size - first);
  elements.erase(elements.begin() + first + count, elements.end());
  elements.erase(elements.begin(), elements.begin() + first);
}

void answer(Execution& run, const SortOptions& options, const std::vector<Sorted>& elements) {
  run.array();
  for (const Sorted& each : elements) {
    if (options.get.empty()) run.element(each.element);
    for (const std::string_view pattern : options.get) {
      const auto found = look_up(run, pattern, each.element);
      run.reply.elements.push_back(found ? Reply::bulk(*found) : Reply());
    }
  }
}

void store(Execution& run, const SortOptions& options) {
  Value list;
  list.type = ValueType::list;
  for (const Reply& each : run.reply.elements) list.list.push_back(each.text);
  const auto count = static_cast<std::int64_t>(list.list.size());
  if (run.data.store(*options.store, std::move(list), EventClass::list, "sortstore")) {
    run.changed_as_said(std::max<std::int64_t>(count, 1));
  }
  run.reply.elements.clear();
  run.number(count);
}

void sort(Execution& run) {
  SortOptions options;
  if (!read_sort_options(run, options)) return;
  Entry* entry = run.data.read(run[1]);
  const ValueType type = entry == nullptr ? ValueType::list : entry->value.type;
  if (type == ValueType::string || type == ValueType::hash) {
    return run.error("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
  std::vector<Sorted> elements;
  if (entry != nullptr) elements = elements_of(entry->value);
  if (type == ValueType::sorted_set) entry->value.form = Value::Form::large;  // from now on
  // A set has no order of its own that a script or a stored list could repeat.
  if (!options.in_order && type == ValueType::set && (run.in_script || options.store)) {
    options.in_order = options.alpha = true;
    options.by = {};
  }
  if (options.in_order) {
    if (!weigh(run, options, elements)) return;
    put_in_order(options, elements);
  } else if (type != ValueType::set && options.descending) {
    std::reverse(elements.begin(), elements.end());
  }
  enforce_key_limit(options, elements);
  answer(run, options, elements);
  if (options.store) store(run, options);
}

constexpr CommandSpec kSortCommands[] = {
    {"sort", -2, kWrites | kGrows | kStoresAnywhere, 1, 1, 1, sort},
    {"sort_ro", -2, kReads | kSince70, 1, 1, 1, sort},
};

}  // namespace

std::span<const CommandSpec> sort_commands() { return kSortCommands; }

// The word behind STORE may be STORE itself; behind the other options it is theirs.
std::size_t store_place(const Command& sort) {
  std::size_t place = 0;
  for (std::size_t i = 2; i + 1 < sort.size(); ++i) {
    if (same_word(sort[i], "limit")) {
      i += 2;
    } else if (same_word(sort[i], "by") || same_word(sort[i], "get")) {
      ++i;
    } else if (same_word(sort[i], "store")) {
      place = i + 1;
    }
  }
  return place;
}

}  // namespace holdfast::sim::redis
