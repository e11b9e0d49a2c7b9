#!/usr/bin/env bash
# usage: container_test.sh ROOT WORK
# Builds the container image on the Debian root ROOT, and uses it as scenarios/docs/install.md says.
# Buildah needs no container engine for that. It keeps its images in the folder WORK, and compiles in WORK/build.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
checkout=$(cd "$(dirname "$0")/../../.." && pwd)
source "$checkout/scenarios/package/packages.sh"
install_missing buildah
root=$1 work=$2
export BUILDAH_ISOLATION=chroot
buildah() { command buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

echo "== the image builds"
# pip must trust the same servers as the host.
install -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/host.crt"
base=$(buildah from scratch)
quietly buildah add "$base" "$root" /
buildah config --env PIP_CERT=/etc/host.crt --env PATH=/usr/sbin:/usr/bin:/sbin:/bin "$base"
quietly buildah commit --rm "$base" base
quietly buildah bud --build-arg BASE=localhost/base -v "$work/build:/source/build" -t holdfast \
  -f "$checkout/scenarios/package/Containerfile" "$checkout"

echo "== a scenario runs in both worlds"
mkdir "$work/project"
cd "$work/project"
in_container() { buildah run --cap-add CAP_SYS_PTRACE -v "$PWD:/project" "$container" -- "$@"; }
container=$(buildah from holdfast)
in_container holdfast run gc-pause --world both | tee log
grep -q '^ok .* live ' log

echo "== the image's redis-py does not stand in for the project's"
echo '{ "servers": { "n1": {} }, "lock": { "driver": "redis-py", "ttl": "2s" }, "work": "100ms" }' >stock.json
in_container holdfast test --row "no fault" | tee log
grep -q 'pinned by Holdfast' log
echo redis >requirements.txt
if in_container holdfast test --row "no fault" >log 2>&1; then exit 1; fi
grep 'requirements.txt lists redis' log
buildah rm "$container" >/dev/null

echo "== a project with its own dependencies is green, and then red"
printf '%s\n' redis==7.4.0 python-redis-lock==4.0.0 >requirements.txt
# shellcheck disable=SC2016
sed -n '/^```dockerfile$/,/^```$/{/```/!p}' "$checkout/scenarios/docs/install.md" >Containerfile
quietly buildah bud -t my-locks -f Containerfile .
container=$(buildah from my-locks)
mkdir -p .venv/bin  # As on a Mac, the project's own interpreter cannot run here.
ln -s /nowhere/python3 .venv/bin/python
touch .venv/pyvenv.cfg

cp "$checkout/tests/bug_benchmark/libraries/python-redis-lock/driver.py" other.py
echo '{ "servers": { "n1": {} }, "lock": { "driver": "other.py", "ttl": "10s" } }' >other.lock
in_container holdfast run gc-pause --set lock_file=other.lock --allow-exec --seeds 3

printf '%s\n' 'appendonly yes' 'appendfsync always' >redis.conf
echo '{ "servers": { "n1": { "config": "redis.conf" } }, "lock": { "driver": "redis-py", "ttl": "10s" }, "work": "3s" }' >stock.json
in_container holdfast test --update >log
grep 'redis 7.4.0' log
sed -i s/always/everysec/ redis.conf
status=0
in_container holdfast test >log || status=$?
[ "$status" = 1 ]
grep '^WORSE: restart' log
