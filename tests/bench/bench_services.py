"""Lists the services of pull_requests.py with their pull requests, and prepares a folder for each measurement.

Each service in services/ has one feature, named "sample". A prepared copy has 60 in its place: each file with
that word in its path is copied for every feature, and in other files each line with that word is repeated.
The files of a service's bare/ folder replace the project around the lock.
"""

import dataclasses
import hashlib
import itertools
import json
import shutil
import subprocess
import sys
from pathlib import Path

SOURCES = Path(__file__).resolve().with_name("services")
PREPARED = Path(__file__).resolve().parents[2] / "build/bench-services"
FEATURES = [area + subject for area, subject in itertools.product(
    ["retail", "wholesale", "outlet", "partner", "rental", "export"],
    ["article", "bundle", "coupon", "device", "licence", "pallet", "seat", "slot", "ticket", "voucher"])]
HARMFUL = ["ttl", "wrapper", "config"]

Edit = tuple[str, str, str]  # A file, a text that it has once, and the replacement.


@dataclasses.dataclass
class Service:
    name: str
    pull_requests: dict[str, Edit]
    in_twin: list[str]  # The files that the bare twin shares, besides the lock file and the Compose file.
    install: list[list[str]]  # Runs once, in the folder above the copies.
    finish_copy: list[str] = dataclasses.field(default_factory=list)  # Runs in each copy.
    manifest: str | None = None  # The file that `install` reads.
    twin_goal: float = 1.3

    @property
    def folder(self) -> Path:
        return PREPARED / self.name

    @property
    def copies(self) -> list[str]:
        """Returns the names of the prepared folders. The pull requests are changes to "base"."""
        shipped = ["shipped"] if (SOURCES / self.name / "shipped.json").exists() else []
        return ["base", "passing", *HARMFUL, "bare", *shipped]


def reworded_log(file: str) -> Edit:
    return file, "could not release the lock", "leaving the lock to expire:"


def redis_flags(flags: str) -> Edit:
    return "compose.yaml", "--appendonly yes --appendfsync always", flags


PYTHON_LOCK = "shop/locks.py"
NODE_LOCK = "src/locks/redis-lock.ts"
GO_LOCK = "internal/locks/locks.go"
SPRING_LOCK = "src/main/java/shop/locks/DistributedLock.java"
SERVICES = [
    Service("python", {
        "passing": reworded_log(PYTHON_LOCK),
        "ttl": ("shop/settings.py", "LOCK_TTL_SECONDS = 10", "LOCK_TTL_SECONDS = 5"),
        "wrapper": (PYTHON_LOCK, "if not lock.acquire():\n            raise Busy(name)", "lock.acquire()"),
        "config": redis_flags("--appendonly yes --appendfsync everysec"),
    }, in_twin=["requirements.txt", "shop/__init__.py", PYTHON_LOCK], manifest="requirements.txt",
        install=[[sys.executable, "-m", "venv", ".venv"], [".venv/bin/pip", "install", "-r", "requirements.txt"]],
        finish_copy=["../.venv/bin/python", "-m", "compileall", "-q", "."]),
    Service("node", {
        "passing": reworded_log(NODE_LOCK),
        "ttl": ("src/configuration.ts", "ttlMs: 10_000", "ttlMs: 5_000"),
        "wrapper": (NODE_LOCK, "await this.redis.eval(RELEASE, 1, key, token);",
                    "if ((await this.redis.get(key)) === token) await this.redis.del(key);"),
        "config": redis_flags('--appendonly no --save ""'),
    }, in_twin=["package.json", NODE_LOCK], manifest="package.json",
        install=[["npm", "install", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"]]),
    Service("go", {
        "passing": reworded_log(GO_LOCK),
        "ttl": ("internal/app/config.go", "TTL:     10 * time.Second", "TTL:     5 * time.Second"),
        "wrapper": (GO_LOCK, "return l.client.SetNX(ctx, key, token, l.config.TTL).Result()",
                    "if taken, err := l.client.Exists(ctx, key).Result(); taken > 0 || err != nil {\n"
                    "\t\treturn false, err\n\t}\n\treturn true, l.client.Set(ctx, key, token, l.config.TTL).Err()"),
        "config": redis_flags("--appendonly yes --appendfsync always --maxmemory 256mb --maxmemory-policy allkeys-lru"),
    }, in_twin=["go.mod", GO_LOCK], install=[], finish_copy=["go", "mod", "tidy"]),
    Service("spring", {
        "passing": reworded_log(SPRING_LOCK),
        "ttl": ("src/main/resources/application.yaml", "lease-time: 10s", "lease-time: 5s"),
        "wrapper": (SPRING_LOCK, "lock.unlock();", "lock.forceUnlock();"),
        "config": redis_flags("--save 60 1000"),
    }, in_twin=[SPRING_LOCK], manifest="pom.xml", twin_goal=1.5,
        install=[["mvn", "-B", "-q", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:resolve"]]),
]


def read_tree(folder: Path) -> dict[str, str]:
    files = (path for path in sorted(folder.rglob("*")) if path.is_file() and "__pycache__" not in path.parts)
    return {str(path.relative_to(folder)): path.read_text() for path in files}


def with_features(files: dict[str, str]) -> dict[str, str]:
    """Returns a service's files with FEATURES in place of the feature "sample"."""
    def renamed(text: str, feature: str) -> str:
        return text.replace("sample", feature).replace("Sample", feature.title())

    def repeated(line: str) -> str:
        return "".join(renamed(line, feature) for feature in FEATURES) if "sample" in line.lower() else line

    grown = {}
    for path, text in files.items():
        if "sample" in path:
            grown |= {renamed(path, feature): renamed(text, feature) for feature in FEATURES}
        else:
            grown[path] = "".join(map(repeated, text.splitlines(keepends=True)))
    return grown


def start_scenario(lock_file: str) -> str:
    """Returns a scenario in which one client takes the lock once. Holdfast need not measure the declared settings."""
    lock = {"ttl": "10s", "watchdog": False} | json.loads(lock_file)["lock"]
    return json.dumps({"servers": {"n1": {}}, "lock": lock, "seeds": 1,
                       "clients": {"A": [{"acquire": "job"}, {"release": "job"}]}})


def files_of(service: Service, copy: str) -> dict[str, str]:
    """Returns the text of each file of a prepared folder. Exits if a pull request no longer applies."""
    sources = read_tree(SOURCES / service.name)
    if copy in ("bare", "shipped"):
        files = {path: sources[path] for path in ["compose.yaml", *service.in_twin]}
        files |= read_tree(SOURCES / service.name / "bare")
        files["lock.json"] = sources["shipped.json" if copy == "shipped" else "lock.json"]
    else:
        files = with_features({path: text for path, text in sources.items() if not path.startswith(("bare/", "shipped."))})

    if copy in service.pull_requests:
        path, old, new = service.pull_requests[copy]
        if files[path].count(old) != 1:
            sys.exit(f"{path} must contain {old!r} once; update the pull request {service.name}-{copy}")
        files[path] = files[path].replace(old, new)
    return files | {"start.json": start_scenario(files["lock.json"])}


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def has_text(file: Path, text: str) -> bool:
    return file.exists() and file.read_text() == text


def run_quietly(command: list[str], folder: Path) -> None:
    """Runs a command. Exits with its output if it fails."""
    result = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        sys.exit(f"{' '.join(command)} failed in {folder}:\n{result.stdout}")


def install(service: Service) -> None:
    manifest = (SOURCES / service.name / service.manifest).read_text() if service.manifest else ""
    stamp = service.folder / ".installed"
    if has_text(stamp, manifest):
        return

    service.folder.mkdir(parents=True, exist_ok=True)
    if service.manifest:
        (service.folder / service.manifest).write_text(manifest)
    for command in service.install:
        run_quietly(command, service.folder)
    stamp.write_text(manifest)


def prepare(service: Service) -> None:
    """Installs a service's packages, and writes its folders. Keeps each folder whose sources have not changed."""
    install(service)
    for copy in service.copies:
        folder, files = service.folder / copy, files_of(service, copy)
        stamp, sources = folder / ".prepared", digest(json.dumps(files).encode())
        if has_text(stamp, sources):
            continue

        shutil.rmtree(folder, ignore_errors=True)
        for path, text in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text)
        if service.finish_copy:
            run_quietly(service.finish_copy, folder)
        stamp.write_text(sources)
