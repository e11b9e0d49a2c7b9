"use strict";

const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  {
    languageOptions: { sourceType: "commonjs", globals: globals.node },
    rules: {
      eqeqeq: "error",
      "max-lines-per-function": ["error", 70],
      "no-var": "error",
      "prefer-const": "error",
      strict: "error",
    },
  },
];
