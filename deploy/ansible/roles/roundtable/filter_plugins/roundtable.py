"""Filters that decide what a member gets, whether it fits on its machine, and when it is updated."""

import posixpath
import re
from collections.abc import Mapping

# The sections of config.toml that a kind of member does not have.
FOREIGN_SECTIONS = {
    "signer": {"reader"},
    "reader": {"signer", "finalizer", "public_api"},
    "witness": {"node", "signer", "finalizer", "upgrade", "backup", "bootstrap", "public_api", "reader"},
}

# The keys whose values are names of files.
FILE_KEY = re.compile(r".*(_file|hook)|node\.(path|config_template)|backup\.volume_driver|notify\.on_event"
                      r"|bootstrap\.(snapshot|archive|script|genesis)|(tls|reader)\.(ca|ca_key|cert|key|gossip_key)")

LISTENERS = ["manager.api", "manager.raft", "manager.gossip", "manager.agent_check", "node.http", "node.p2p",
             "public_api.listen", "reader.listen"]


def leaves(table, prefix=""):
    """Yields each setting as its dotted key and its value."""
    for key, value in table.items():
        if isinstance(value, Mapping):
            yield from leaves(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def settings(config, kind, offset):
    """Returns the part of roundtable_config that applies to a kind of member, with the role's defaults."""
    def address(port, host="0.0.0.0"):
        return f"{host}:{port + offset}"

    result = {
        "manager": {"api": address(9080), "raft": address(9070), "gossip": address(9060)},
        "node": {"path": "/usr/bin/nodeos", "p2p": address(9876), "config_template": "nodeos.ini"},
        "reader": {"console": False},
    }
    if offset:
        result["node"]["http"] = address(8888, "127.0.0.1")
    for section, values in config.items():
        result[section] = {**result.get(section, {}), **values}
    result["reader"].setdefault("listen", address(10015, str(result["manager"]["api"]).rpartition(":")[0]))
    if kind != "signer":
        result["manager"][str(kind)] = True
        result["manager"].pop("priority", None)  # such a member never signs, so config check refuses it
    if kind == "reader" and result.get("backup", {}).get("auto_restore") == "first":
        del result["backup"]["auto_restore"]  # a reader must not skip blocks
    return {section: values for section, values in result.items() if section not in FOREIGN_SECTIONS[kind]}


def ports(config):
    """Returns the ports that a config.toml listens on, by key. An invalid address is left to the program's check."""
    given = dict(leaves(config))
    addresses = {"manager.api": ":9080", "manager.raft": ":9070", "manager.gossip": ":9060"}
    if not given.get("manager.witness"):
        addresses.update({"node.http": ":8888", "node.p2p": ":9876"})
    if given.get("manager.reader"):
        addresses["reader.listen"] = ":10015"
    addresses.update({key: str(given[key]) for key in LISTENERS if key in given})
    matches = {key: re.match(r"(?:\[.*\]|[^:]*):(\d+)", address) for key, address in addresses.items()}
    return {key: int(match[1]) for key, match in matches.items() if match}


def differs(config, present):
    """Reports whether any current setting (a string, "true" or None) would change."""
    planned = {key: "true" if value is True else value for key, value in leaves(config) if value}
    return any(planned.get(key) != (value or None) for key, value in present.items())


def text_keys(config):
    """Returns the keys whose values are strings, including encrypted ones, which are not str."""
    return [key for key, value in leaves(config) if hasattr(value, "startswith")]


def keys_naming(config, home, files):
    """Returns the keys that name one of the files."""
    def path(name):
        return posixpath.normpath(posixpath.join(home, str(name)))

    paths = {path(name) for name in files}
    return [key for key, value in leaves(config) if FILE_KEY.fullmatch(key) and path(value) in paths]


def needed_files(files, config, kind, member, nodeos_ini, wanted):
    """Returns the names in roundtable_files that a member needs."""
    def named_in(text):
        return {name for name in files
                if re.search(rf"(?<![\w.-]){re.escape(posixpath.basename(name))}(?![\w.-])", str(text))}

    def named_by(sections):
        return named_in([str(value) for key, value in leaves(config) if key.partition(".")[0] in sections
                         and (FILE_KEY.fullmatch(key) or key.startswith(("node.args", "node.env.")))])

    own = named_by(set(config) - FOREIGN_SECTIONS[kind]) | set(wanted)
    foreign = named_by(FOREIGN_SECTIONS[kind]) - own
    if kind == "signer":
        return [name for name in files if name not in foreign]
    if kind == "reader":
        own |= named_in(nodeos_ini) - foreign
    pinned = re.compile(rf"""^\s*member\s*=\s*["']{re.escape(str(member))}["']""", re.MULTILINE)
    own |= {name for name in files if name.endswith(".toml") and pinned.search(str(files[name]))}
    # A job names its script, and a script or an env_file may name a file with credentials.
    while more := named_in("\n".join(str(files[name]) for name in own)) - own - foreign:
        own |= more
    return [name for name in files if name in own]


def pick(files, names):
    """Returns the named files, decrypted."""
    return {name: str(files[name]) for name in names}


def overlap(one, other):
    one, other = posixpath.normpath(one) + "/", posixpath.normpath(other) + "/"
    return one.startswith(other) or other.startswith(one)


def collisions(me, members):
    """Returns a member's conflicts with the other members on its machine, whether in this run or already installed."""
    planned = [m for m in members if m["machine"] == me["machine"] and m["name"] != me["name"]]
    problems = []
    for other in planned:
        where = f"{other['name']}, which is on the same machine"
        if other["home"] == me["home"]:
            problems.append(f"roundtable_instance is the same as on {where}. Each needs its own.")
        if other["package"] != me["package"]:
            problems.append(f"roundtable_package is different on {where}. A machine has only one version.")
        if (other["nodeos"] == me["nodeos"] and not me["has_nodeos"] and me["has_node"] and other["has_node"]
                and other["nodeos_package"] != me["nodeos_package"]):
            problems.append(f"roundtable_nodeos_package is different on {where}, but node.path is the same.")

    # A running member keeps its present ports and folders until its turn comes. One that is stopped does not.
    replaced = {m["home"] for m in planned if not m["running"]}
    names = {m["home"]: m["name"] for m in planned}
    installed = [{**n, "name": names.get(n["home"], f"the member in {n['home']}"), "ports": ports(n["config"])}
                 for n in me["neighbors"] if n["home"] not in replaced]
    for other in planned + installed:
        where = f"{other['name']}, which is on the same machine"
        if shared := [f"{port} ({key})" for key, port in me["ports"].items() if port in other["ports"].values()]:
            problems.append(f"These ports are also used by {where}: {', '.join(shared)}. "
                            "Set roundtable_port_offset, or the addresses in roundtable_config.")
        if other["home"] == me["home"]:
            continue
        if overlap(me["data_dir"], other["data_dir"]) or overlap(me["data_dir"], other["home"]):
            problems.append(f"node.data_dir overlaps a folder of {where}. Each needs its own.")
        for path in sorted(set(me["writable_paths"]) & {*other["writable_paths"], other["data_dir"], other["home"]}):
            problems.append(f"{path} is also written by {where}. A folder has one owner, so each needs its own.")
    return list(dict.fromkeys(problems))


def update_order(members):
    """Returns the names of the running members, one cluster after another."""
    clusters = {}
    for member in members:
        if member["running"]:
            clusters.setdefault(member["cluster_name"], []).append(member)
    return [member["name"] for cluster in clusters.values() for member in cluster_order(cluster)]


def cluster_order(members):
    """Unfit members come first, since the update may repair them. Readers come last, so as not to delay the signers."""
    view = next((m["cluster"] for m in members if m["cluster"]), {"unfit": [], "holder": ""})
    return sorted(members, key=lambda m: (m["kind"] == "reader", m["id"] == view["holder"], m["id"] not in view["unfit"]))


class FilterModule:
    def filters(self):
        public = [settings, ports, differs, text_keys, keys_naming, needed_files, pick, collisions, update_order]
        return {f"roundtable_{f.__name__}": f for f in public}
