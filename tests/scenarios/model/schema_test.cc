// Tests that the JSON Schemas and the parser agree on keys and enum values.
// schema_validation_test.py validates the bundled files against the schemas.
#include <re2/re2.h>

#include <nlohmann/json.hpp>
#include <set>

#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/json/all_keys.h"
#include "scenarios/src/model/keys.h"
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

using Json = nlohmann::json;
using Set = std::set<std::string>;

const std::string kFolder = HOLDFAST_SOURCE_DIR "/scenarios/";

Json schema(bool protocol_file) {
  const std::string name = protocol_file ? "protocol.schema.json" : "scenario.schema.json";
  return Json::parse(read_text_file(kFolder + name).value());
}

// Returns the part of the schema that defines `object`.
Json definition(const Json& schema, const ObjectKeys& object) {
  if (object.name == "scenario" || object.name == "protocol") return schema;
  return schema.at("$defs").at(std::string(object.name));
}

// Returns the property names of a definition, including those inherited through $ref.
Set properties(const Json& schema, const Json& definition) {
  Set names;
  if (definition.contains("properties")) {
    for (const auto& [name, value] : definition.at("properties").items()) names.insert(name);
  }
  if (definition.contains("$ref")) {
    const std::string reference = definition.at("$ref").get<std::string>().substr(1);
    const Set more = properties(schema, schema.at(Json::json_pointer(reference)));
    names.insert(more.begin(), more.end());
  }
  return names;
}

Set words_of(const Json& enumeration) {
  Set words;
  for (const Json& word : enumeration.at("enum")) words.insert(word.get<std::string>());
  return words;
}

Set as_set(const std::vector<std::string>& words) { return {words.begin(), words.end()}; }

TEST(Schema, KeysMatchParser) {
  for (const DefinedKeys& defined : all_object_keys()) {
    const Json whole = schema(defined.protocol_file);
    const Json object = definition(whole, *defined.object);
    const Set keys(defined.object->keys.begin(), defined.object->keys.end());
    EXPECT_EQ(properties(whole, object), keys) << defined.object->name;
    const Set required(defined.object->required.begin(), defined.object->required.end());
    const Set listed =
        object.value("required", object.value(Json::json_pointer("/then/required"), Set()));
    for (const std::string& key : required)
      EXPECT_TRUE(listed.contains(key)) << defined.object->name << " " << key;
    const bool closed =
        object.contains("additionalProperties") || object.contains("unevaluatedProperties");
    EXPECT_TRUE(closed) << defined.object->name << " accepts what the parser refuses";
  }
}

TEST(Schema, DefinesNoObjectThatTheParserDoesNotKnow) {
  Set known{"trigger"};  // The keys that all faults share.
  for (const DefinedKeys& defined : all_object_keys())
    known.insert(std::string(defined.object->name));
  for (const bool protocol_file : {false, true}) {
    const Json whole = schema(protocol_file);  // Must outlive items().
    for (const auto& [name, value] : whole.at("$defs").items()) {
      EXPECT_TRUE(!value.contains("properties") || known.contains(name)) << name;
    }
  }
}

TEST(Schema, EnumValuesMatchParser) {
  const Json defs = schema(false).at("$defs");
  auto property = [&](const char* object, const char* key) {
    return defs.at(object).at("properties").at(key);
  };
  const std::string pattern = property("server", "version").at("pattern");
  for (const std::string& version : kVersionNames.words())
    EXPECT_TRUE(RE2::FullMatch(version, pattern));
  EXPECT_EQ(words_of(property("server", "persistence")), as_set(kPersistenceNames.words()));
  EXPECT_EQ(words_of(property("lock", "algorithm")), as_set(kAlgorithmNames.words()));
  EXPECT_EQ(words_of(property("step_acquire", "on_failure")), as_set(kOnFailureNames.words()));
  EXPECT_EQ(words_of(property("on_point", "point")), as_set(kFailpointNames.words()));
  EXPECT_EQ(words_of(property("fault_pause", "thread")), as_set(kThreadRoleNames.words()));
  EXPECT_EQ(words_of(property("fault_partition", "mode")), as_set(kPartitionModeNames.words()));
  EXPECT_EQ(words_of(property("fault_partition", "direction")), as_set(kDirectionNames.words()));
  EXPECT_EQ(words_of(defs.at("check")), as_set(check_names()));
  EXPECT_EQ(words_of(schema(false).at("properties").at("expect").at("additionalProperties")),
            as_set(kExpectationNames.words()));
  const Json protocol = schema(true).at("properties");
  EXPECT_EQ(words_of(protocol.at("claim")), as_set(kClaimNames.words()));
  EXPECT_EQ(words_of(protocol.at("token")), as_set(kTokenKindNames.words()));
  EXPECT_EQ(words_of(protocol.at("clock")), as_set(kProtocolClockNames.words()));
}

// The error for an unknown event supplies the list of valid events.
TEST(Schema, DescribesEveryEventOfRequires) {
  const auto errors = errors_of(changed("\"B acquired while A is paused\"", "\"B zzzzzzzzzzzz\""));
  ASSERT_EQ(errors.size(), 1u);
  std::string rest = errors[0].substr(errors[0].rfind(": ") + 2);
  const std::string described =
      schema(false).at("properties").at("requires").at("description").get<std::string>();
  std::size_t events = 0;
  for (; !rest.empty(); ++events) {
    const std::string event = rest.substr(0, rest.find(", "));
    rest.erase(0, event.size() + 2);

    EXPECT_NE(described.find("`" + event), std::string::npos) << event;
  }
  EXPECT_GT(events, 15u);
}

}  // namespace
}  // namespace holdfast::model
