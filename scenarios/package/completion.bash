# Bash completion for holdfast. Commands, options and scenario names come from the program.
_holdfast() {
  local program=${1/#\~/$HOME} current=$2 previous=$3 help words=
  if [ "$COMP_CWORD" = 1 ]; then
    words="--help --version $("$program" --help 2>/dev/null | awk '/^  [a-z]/ { print $1 }')"
  else
    help=$("$program" "${COMP_WORDS[1]}" --help 2>/dev/null)
    if [ "$previous" = --world ]; then
      words=$(grep -e '^  --world ' <<<"$help" | grep -owE 'sim|live|both' | sort -u)
    elif [[ $help == *"  $previous arg"* ]]; then
      : # Bash offers file names for the option's value.
    elif [[ $current == -* ]]; then
      words=$(grep -oE '(^  |\[)--[a-z-]+' <<<"$help" | tr -d '[ ' | sort -u)
    elif [[ ${help%%$'\n'*} == *SCENARIO* ]]; then
      words=$("$program" list 2>/dev/null | awk '/^  [a-z]/ { print $1 }')
      compopt -o filenames 2>/dev/null
      mapfile -t COMPREPLY < <(compgen -f -W "$words" -- "$current")
      return
    fi
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}
complete -o default -F _holdfast holdfast
