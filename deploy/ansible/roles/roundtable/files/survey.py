"""Prints what a host has of Roundtable, as one line of JSON. It changes nothing and prints no secret."""

import argparse
import hashlib
import json
import re
import shutil
import subprocess
import time
from pathlib import Path


def output(*command):
    """Returns what a command prints, or "" if it is not installed or fails."""
    if not shutil.which(command[0]):
        return ""
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    return result.stdout.strip() if result.returncode == 0 else ""


def text(path):
    return path.read_text() if path.exists() else ""


def setting(config, section, key):
    """Returns a string from a config.toml as init and the role write it, or None."""
    match = re.search(rf'^\[{section}\]\n(?:[^\[\n].*\n|\n)*?{key} *= *"(.*?)"', config, re.MULTILINE)
    return match and match[1]


def installed_version():
    state, _, version = output("dpkg-query", "-Wf", "${db:Status-Status} ${Version}", "roundtable").partition(" ")
    return version if state == "installed" else ""


def service_property(name):
    return subprocess.check_output(["systemctl", "show", "--value", "--property", name, "roundtable"], text=True).strip()


def runs_other_version(home):
    """Reports whether the running manager is not the installed program."""
    versions = json.loads(output("roundtable", "version", "--home", home, "--output", "json") or "{}")
    return "server" in versions and versions["server"]["version"] != versions["client"]["version"]


def needs_restart(files):
    """Reports whether the running service is older than one of the files."""
    uptime = time.monotonic() - int(service_property("ExecMainStartTimestampMonotonic")) / 1e6
    return any(file.exists() and file.stat().st_mtime > time.time() - uptime for file in files)


def cluster_view(home):
    """Returns the cluster as this host sees it, or None if it knows no leader."""
    status = json.loads(output("roundtable", "status", "--home", home, "--output", "json") or "{}")
    if not status.get("leader"):
        return None
    lease = status["lease"]
    return {
        "members": [member["id"] for member in status["members"]],
        "unfit": [member["id"] for member in status["members"] if not member["fit"]],
        "holder": lease["holder"],
        "has_produced": lease["epoch"] > 0,
        "yielded": "yielded" in lease,
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--home", type=Path, required=True)
    parser.add_argument("--data-dir", type=Path, required=True)
    parser.add_argument("--nodeos", required=True)
    parser.add_argument("--package", required=True, help="the package that was uploaded")
    parser.add_argument("--restart-for", nargs="*", default=[], help="files whose change needs a restart")
    args = parser.parse_args()

    home = args.home
    config = text(home / "config.toml")
    certificates = re.findall(r"-+BEGIN CERTIFICATE-+(.*?)-+END", text(home / "tls/ca.pem"), re.DOTALL)
    running = service_property("ActiveState") == "active"
    print(json.dumps({
        "installed_version": installed_version(),
        "uploaded_version": output("dpkg-deb", "--field", args.package, "Version"),
        "has_nodeos": bool(shutil.which(args.nodeos)),
        "has_home": (home / "config.toml").exists() or (home / "raft").exists(),
        "has_log": (home / "raft").exists(),
        "has_chain": (args.data_dir / "blocks").exists() and (args.data_dir / "state").exists(),
        "has_snapshot": (home / "snapshot.bin").exists(),
        "has_ca_key": (home / "tls/ca.key").exists(),
        "has_first_tokens": (home / "first-tokens").exists(),
        "attached": (home / "attached.json").exists(),
        "config_header": config.partition("\n")[0],
        "config_id": setting(config, "manager", "id"),
        "config_cluster": setting(config, "cluster", "name"),
        "cas": [hashlib.sha256(c.encode()).hexdigest() for c in certificates],
        "running": running,
        "runs_other_version": running and runs_other_version(home),
        "needs_restart": running and needs_restart([home / name for name in args.restart_for]),
        "cluster": cluster_view(home) if running else None,
    }))


main()
