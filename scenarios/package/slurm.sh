#!/usr/bin/env bash
# Runs a Holdfast command as a Slurm job array, followed by `holdfast merge`.
set -euo pipefail

if [ $# -lt 4 ] || ! [[ $1 =~ ^[1-9][0-9]{0,3}$ ]]; then
  cat >&2 <<'TEXT'
usage: scenarios/package/slurm.sh SHARDS DIR HOLDFAST run|test|sweep ARGUMENT...

Submits those of the SHARDS (1 to 9999) that are not yet in DIR, and a job that merges them.
Omit --shard, --jobs and --out. All nodes must see the working directory, DIR and HOLDFAST.
SBATCH_OPTIONS adds options to both jobs, such as "--cpus-per-task=8 --time=30".
MERGE_OPTIONS adds options to `holdfast merge`, such as "--junit junit.xml".
TEXT
  exit 2
fi
shards=$1
out=$2
shift 2
read -ra options <<<"${SBATCH_OPTIONS:-}"

# Finished shards are reused, so they must come from the same command.
mkdir -p "$out"
command="$shards ${*@Q}"
if compgen -G "$out/shard-*.json" >/dev/null && [ "$(cat "$out/command.txt")" != "$command" ]; then
  echo "$out has the shards of a different command; use another folder" >&2
  exit 2
fi
echo "$command" >"$out/command.txt"

submit() {  # shell command, sbatch options...; prints the job id
  printf '#!/usr/bin/env bash\nexec %s\n' "$1" | sbatch --parsable "${options[@]}" "${@:2}" | cut -d';' -f1
}

missing=
for ((k = 1; k <= shards; k++)); do
  [ -e "$out/shard-$k-of-$shards.json" ] || missing+=${missing:+,}$k
done
dependency=()
if [ -n "$missing" ]; then
  per_task="--shard \$SLURM_ARRAY_TASK_ID/$shards --jobs \${SLURM_CPUS_PER_TASK:-1}"
  array=$(submit "${*@Q} $per_task --out ${out@Q}" \
    --job-name=holdfast --array="$missing" --output="$out/shard-%a.log")
  echo "job $array: shards $missing of $shards"
  dependency=(--dependency="afterany:$array")  # After a failure, the merge lists the missing shards.
fi
allow_exec=  # The merge does not trust this option in a shard file.
if [[ $2 == test || " $* " == *" --allow-exec "* ]]; then allow_exec=--allow-exec; fi
merge=$(submit "${1@Q} merge ${out@Q} $allow_exec ${MERGE_OPTIONS:-}" \
  --job-name=holdfast-merge --output="$out/merge.log" "${dependency[@]}")
echo "job $merge: merge, with its output in $out/merge.log"
