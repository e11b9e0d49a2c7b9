# One member of a ZooKeeper ensemble. scripted_backend.h has the actions and variables.
set -euo pipefail
jars=/usr/share/java

case $1 in
  version)
    command -v java >/dev/null
    test -e $jars/zookeeper.jar
    dpkg-query -W -f 'ZooKeeper ${source:Upstream-Version}' libzookeeper-java
    ;;
  run)
    mkdir -p "$SERVER_DATA"
    cd "$SERVER_DATA"
    echo "$SERVER_ID" >myid
    # Sessions expire on a tick, so a short tick keeps the expiry close to the requested timeout.
    cat >zoo.cfg <<END
dataDir=$SERVER_DATA
clientPortAddress=127.0.0.1
clientPort=$SERVER_PORT
tickTime=200
initLimit=100
syncLimit=25
maxSessionTimeout=86400000
maxClientCnxns=0
preAllocSize=1024
admin.enableServer=false
metricsProvider.className=org.apache.zookeeper.metrics.impl.NullMetricsProvider
END
    id=0
    for ports in $SERVER_PEERS; do echo "server.$((++id))=127.0.0.1:$ports"; done >>zoo.cfg
    exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Xmx256m \
      -Djava.net.preferIPv4Stack=true -Dzookeeper.jmx.log4j.disable=true \
      -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp $jars/slf4j-simple.jar:$jars/zookeeper.jar \
      org.apache.zookeeper.server.quorum.QuorumPeerMain ./zoo.cfg
    ;;
  role)
    exec 3<>"/dev/tcp/127.0.0.1/$SERVER_PORT"
    printf srvr >&3
    timeout 2 sed -n 's/^Mode: //p' <&3
    ;;
esac
