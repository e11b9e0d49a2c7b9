#!/bin/sh
# Runs the driver file $1. CLASSPATH adds libraries.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
. "$here/classpath.sh"
if ! command -v java >/dev/null || ! cat "$here"/*/*.java | cmp -s - "$classes/sources"; then
  echo "the Java host is missing or outdated; run $drivers/install.sh java" >&2
  exit 127
fi
# Java compiles a source file at each start. install.sh has compiled the shipped one.
main=$1
[ "$main" != "$here/drivers/curator.java" ] || main=CuratorDriver
# Java cannot open a descriptor by its number. The options keep JVM messages off the channel, and
# suit a short run.
exec java -Xlog:disable -XX:+DisplayVMOutputToStderr -XX:-UsePerfData -XX:+UseSerialGC \
  -XX:TieredStopAtLevel=1 -cp "${CLASSPATH:+$CLASSPATH:}$classes:$jars" "$main" <&3 >&3
