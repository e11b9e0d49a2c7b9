// Keeps an example in the documentation equal to the code that a test compiles and runs.
#pragma once

#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace holdfast::test {

// Returns the words of a file of the project, each followed by a space. Omits "//", because a
// header shows its example in a comment.
inline std::string words_of_file(const std::string& path) {
  std::ifstream file(HOLDFAST_SOURCE_DIR "/" + path);
  std::string words;
  for (std::string word; file >> word;) {
    if (word != "//") words += word + ' ';
  }
  return words;
}

// Checks that `document` has the code that stands between two comments "// [NAME]" in `source`.
inline void expect_documented(const std::string& document, const std::string& source,
                              const std::string& name) {
  const std::string code = words_of_file(source), mark = " [" + name + "] ";
  const std::size_t begin = code.find(mark) + mark.size(), end = code.find(mark, begin);
  ASSERT_NE(end, code.npos) << source << " has no example " << name;
  const std::string example = code.substr(begin, end - begin);
  EXPECT_NE(words_of_file(document).find(example), code.npos) << document << " lacks: " << example;
}

}  // namespace holdfast::test
