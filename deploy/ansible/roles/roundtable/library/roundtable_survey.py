#!/usr/bin/python3
"""Returns the state of one member, and of the others on its host. It changes nothing and returns no secret."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.roundtable import installed_version, output

DEFAULT_HOME = Path("/var/lib/roundtable")
INSTANCES = Path("/var/lib/roundtable-instances")

# The settings that determine a member's ports.
CLAIMS = {
    "manager": ["api", "raft", "gossip", "agent_check", "witness", "reader"],
    "node": ["http", "p2p"],
    "public_api": ["listen"],
    "reader": ["listen"],
}

# Changing these restarts the node, which can exceed systemd's reload timeout.
NODE_SETUP = [("manager", "witness"), ("manager", "reader"), ("node", "data_dir"), ("node", "config_dir"),
              ("node", "http"), ("node", "p2p"), ("reader", "console")]


def text(path):
    return path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""


def setting(config, section, key):
    """Returns a string or "true" from a config.toml as init and the role write it, or None."""
    match = re.search(rf'^\[{section}\]\n(?:[^\[\n].*\n|\n)*?{key} *= *(?:"(.*?)"|(true))', config, re.MULTILINE)
    return match and (match[1] or match[2])


def service_properties(unit):
    lines = subprocess.check_output(
        ["systemctl", "show", "--property", "ActiveState,ExecMainStartTimestampMonotonic", unit], text=True)
    return dict(line.split("=", 1) for line in lines.splitlines())


def writable_paths(drop_in):
    return re.findall(r"^ReadWritePaths=-?(.*)", text(drop_in), re.MULTILINE)


def machine():
    """Returns an id that is unique to this machine in a run. Clones share a machine-id, and containers a boot id."""
    return text(Path("/proc/sys/kernel/random/boot_id")).strip() + " " + os.readlink("/proc/self/ns/net")


def neighbors(own_home):
    """Yields the other members on this machine."""
    units = {DEFAULT_HOME: "roundtable"}
    units.update({home: f"roundtable@{home.name}" for home in sorted(INSTANCES.glob("*")) if "." not in home.name})
    for home, unit in units.items():
        if home == own_home or not (config := text(home / "config.toml")):
            continue
        data_dir = home / (setting(config, "node", "data_dir") or "node/data")
        yield {
            "home": str(home),
            "named": home != DEFAULT_HOME,
            "id": setting(config, "manager", "id"),
            "cluster_name": setting(config, "cluster", "name"),
            "data_dir": os.path.realpath(data_dir),
            "writable_paths": writable_paths(Path(f"/etc/systemd/system/{unit}.service.d/ansible.conf")),
            "config": {section: {key: setting(config, section, key) for key in keys if setting(config, section, key)}
                       for section, keys in CLAIMS.items()},
        }


def runs_other_version(home):
    """Reports whether the running manager is not the installed program."""
    versions = json.loads(output("roundtable", "version", "--home", home, "--output", "json") or "{}")
    return "server" in versions and versions["server"]["version"] != versions["client"]["version"]


def changed_since(moment, files):
    return any(file.exists() and file.stat().st_mtime > moment for file in files)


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
        "has_produced": lease["epoch"] > 0 and "hold" not in status,
        "yielded": "yielded" in lease,
        "finalizer_keys": status.get("finalizer_keys", {}),
    }


def main():
    module = AnsibleModule({
        "home": {"required": True},
        "unit": {"required": True},
        "drop_in": {"required": True},
        "data_dir": {"required": True},
        "nodeos": {"required": True},
        "reload_for": {"type": "list", "required": True},  # files that only a new manager reads
        "unneeded": {"type": "list", "required": True},  # files that the member should not have
    }, supports_check_mode=True)
    args = module.params

    home, data_dir, drop_in = Path(args["home"]), Path(args["data_dir"]), Path(args["drop_in"])
    config = text(home / "config.toml")
    certificates = re.findall(r"-+BEGIN CERTIFICATE-+(.*?)-+END", text(home / "tls/ca.pem"), re.DOTALL)
    service = service_properties(args["unit"])
    running = service["ActiveState"] in ("active", "reloading")
    service_start = time.time() - time.monotonic() + int(service["ExecMainStartTimestampMonotonic"]) / 1e6
    socket = home / "api.sock"  # each new manager recreates it
    manager_start = socket.stat().st_mtime if socket.exists() else service_start
    module.exit_json(changed=False, host={
        "machine": machine(),
        "neighbors": list(neighbors(home)),
        "data_dir": os.path.realpath(data_dir),
        "installed_version": installed_version(),
        "has_nodeos": bool(shutil.which(args["nodeos"])),
        "has_home": (home / "config.toml").exists() or (home / "raft").exists(),
        "has_log": (home / "raft").exists(),
        "has_chain": (data_dir / "blocks").exists() and (data_dir / "state").exists(),
        "has_snapshot": (home / "snapshot.bin").exists(),
        "has_ca_key": (home / "tls/ca.key").exists(),
        "has_first_tokens": (home / "first-tokens").exists(),
        "attached": (home / "attached.json").exists(),
        "config_header": config.partition("\n")[0],
        "config_id": setting(config, "manager", "id"),
        "config_cluster": setting(config, "cluster", "name"),
        "node_setup": {f"{section}.{key}": setting(config, section, key) for section, key in NODE_SETUP},
        "config_digest": hashlib.sha256(config.encode()).hexdigest(),
        "drop_in": text(drop_in),
        "known_paths": writable_paths(drop_in),
        "unneeded_files": [name for name in args["unneeded"] if (home / name).exists()],
        "cas": [hashlib.sha256(c.encode()).hexdigest() for c in certificates],
        "running": running,
        "runs_other_version": running and runs_other_version(home),
        "needs_restart": running and changed_since(service_start, [drop_in]),
        "needs_reload": running and changed_since(manager_start, [home / name for name in args["reload_for"]]),
        "cluster": cluster_view(home) if running else None,
    })


if __name__ == "__main__":
    main()
