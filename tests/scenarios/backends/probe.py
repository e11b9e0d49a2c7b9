"""A driver that reveals what the servers store. An acquire creates a permanent record with the
backend's own command-line client, and fails if the record exists or the servers do not reply."""
import json
import socket
import subprocess


def create(backend, ports, key, timeout):
    nodes = ",".join(f"127.0.0.1:{port}" for port in ports)
    command, text, success = {
        "etcd": (f"etcdctl --endpoints {nodes} txn", f'create("{key}") = "0"\n\nput {key} 1\n\n\n', "SUCCESS"),
        "zookeeper": ("java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp /usr/share/java/zookeeper.jar "
                      f"org.apache.zookeeper.ZooKeeperMain -server {nodes} create /{key}", "", "Created"),
        "postgresql": (f"psql -X -h 127.0.0.1 -p {ports[0]} -U holdfast postgres",
                       f"CREATE TABLE {key} ()", "CREATE TABLE"),
    }[backend]
    command = "setpriv --pdeathsig KILL " + command  # A killed Holdfast ends only the driver itself.
    try:
        result = subprocess.run(command.split(), input=text, text=True, capture_output=True, timeout=timeout)
    except subprocess.TimeoutExpired:
        return False
    return success in result.stdout + result.stderr


def leads(backend, port):
    request, sign = {"etcd": (b"GET /metrics HTTP/1.0\r\n\r\n", b"etcd_server_is_leader 1"),
                     "zookeeper": (b"srvr", b"Mode: leader")}[backend]
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=10) as server:
            server.sendall(request)
            return sign in server.makefile("rb").read()
    except ConnectionError:
        return False


leader = None
channel = socket.socket(fileno=3)
for line in channel.makefile():
    call = json.loads(line)
    reply = {"type": "return", "id": call.get("id"), "ok": True}
    if call["type"] == "hello":
        backend = call["backend"]
        reply = {"type": "hello", "protocol": 1, "backend": backend, "claim": "until_lost",
                 "multiple_nodes": True}
    elif call["type"] == "start":
        ports = [node["port"] for node in call["nodes"]]
        reply = {"type": "started"}
    elif call["type"] == "release" and len(ports) == 3:
        # The scenario crashes the leader after the first release.
        leader = leader or next(port for port in ports if leads(backend, port))
    elif call["type"] == "acquire":
        assert not (leader and leads(backend, leader)), "a follower was crashed"
        reply["ok"] = create(backend, ports, call["key"], call["wait_ms"] / 1000)
    channel.sendall(json.dumps(reply).encode() + b"\n")
