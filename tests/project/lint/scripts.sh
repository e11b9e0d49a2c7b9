#!/usr/bin/env bash
# Lints each script that .ci/unchecked.txt does not list, and checks the types of such Python outside tests/.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scenarios/package/packages.sh

new_files=$(git -c core.quotePath=off ls-files --cached --others --exclude-standard |
  grep -vxFf .ci/unchecked.txt -f <(git -c core.quotePath=off ls-files --deleted))
status=0

# usage: check PATTERN INSTALL COMMAND...
# Runs the command on the new files that match the pattern, if there are any. Runs INSTALL before that.
check() {
  local files
  mapfile -t files < <(grep -P "$1" <<<"$new_files")
  [ "${#files[@]}" -gt 0 ] || return 0
  $2
  echo "${3##*/}: ${#files[@]} files"
  "${@:3}" "${files[@]}" || status=1
}

node=scenarios/drivers/node
check '\.(sh|bash)$' 'install_missing shellcheck' shellcheck --external-sources --source-path=SCRIPTDIR
check '\.py$' 'install_missing flake8' /usr/bin/flake8 --max-line-length 130
check '^(?!tests/).*\.py$' 'install_missing mypy' /usr/bin/mypy --strict --follow-imports=silent --cache-dir build/mypy
check '\.[cm]?js$' 'bash scenarios/drivers/install.sh node' $node/node_modules/.bin/eslint --config $node/eslint.config.js
check '\.php$' 'install_missing php-codesniffer' phpcs --standard=PSR12
exit "$status"
