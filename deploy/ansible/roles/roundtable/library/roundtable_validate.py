#!/usr/bin/python3
"""Checks a config.toml with the program of a package, which need not be installed. Returns the package's version.

It leaves nothing on the host, and needs no home.
"""

import os
import re
import shutil
import tempfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.roundtable import installed_version, json_with, run, with_hint

# A manager starts and produces without the files that these keys name.
OPTIONAL_FILES = re.compile(
    r"backup\.(pre_hook|post_hook|volume_driver|repositories\..*_file)|notify\.(on_event|webhook_file|heartbeat_file)"
    r"|last_resort\.key_file")

# The entry version that later programs need from a cluster: fsm.Floor.
FLOOR = 12


def unpack(module, folder):
    """Returns the package's version, and the root of its files."""
    def dpkg_deb(action, argument):
        result = run("dpkg-deb", action, module.params["package"], argument)
        if result.returncode != 0:
            module.fail_json(msg=f"roundtable_package cannot be read: {result.stderr}")
        return result.stdout.strip()

    version = dpkg_deb("--field", "Version")
    if version == installed_version():
        return version, Path("/")
    dpkg_deb("--extract", folder / "package")
    return version, folder / "package"


def config_problems(module, program, folder):
    args, file = module.params, folder / "config.toml"
    file.touch(0o600)
    file.write_text(args["config"], encoding="utf-8")
    command = [program, "config", "check", file, "--output", "json"]
    if args["user"]:
        for path in file, folder:
            shutil.chown(path, args["user"])
        command = ["runuser", "-u", args["user"], "--", *command]
    try:
        result = run(*command, cwd="/", env={**os.environ, "ROUNDTABLE_MANAGER_HOME": args["home"]})
    except OSError as error:
        module.fail_json(msg=f"The program in roundtable_package does not run. Is it for this architecture? {error}")
    verdict = json_with("problems", result)
    if verdict is None or not (verdict["ok"] or verdict["problems"]):
        module.fail_json(msg=f"`roundtable config check` failed: {result.stderr or result.stdout}")
    return [(p.get("key", ""), with_hint(p["message"].replace(f"{folder}/", ""), p.get("hint")))
            for p in verdict["problems"]]


def cluster_is_too_old(program, home):
    """Reports whether the program would refuse to replace the running manager, as it does at a reload."""
    versions = json_with("server", run(program, "version", "--home", home, "--output", "json"))
    if versions is None or versions["client"]["entry_version"] <= FLOOR:
        return False
    running = versions["server"].get("entry_version", 0)
    if running != FLOOR:
        return running < FLOOR
    cluster = json_with("in_use", run(program, "cluster-version", "--home", home, "--output", "json"))
    return cluster is None or not (cluster["in_use"] >= FLOOR or cluster["ready"])


def validate(module, folder):
    args = module.params
    version, root = unpack(module, folder)
    units = [root / lib / "systemd/system/roundtable@.service" for lib in ("lib", "usr/lib")]
    if args["needs_instances"] and not any(unit.exists() for unit in units):
        module.fail_json(msg=f"This machine needs named instances, which version {version} does not have.")
    failures = []
    for key, text in config_problems(module, root / "usr/bin/roundtable", folder):
        if key in args["pending"]:
            continue
        if key in args["texts"] and OPTIONAL_FILES.fullmatch(key):
            module.warn(f"{args['host']}: {text}")
        else:
            failures.append(text)
    if failures:
        module.fail_json(msg="\n".join(failures))
    if cluster_is_too_old(root / "usr/bin/roundtable", args["home"]):
        module.fail_json(msg=f"This cluster has a member that is too old for version {version}, or one that is not "
                             "running. See which with `roundtable cluster-version`. If one is too old, stop the "
                             "service on all hosts, and run the playbook again.")
    module.exit_json(changed=False, version=version)


def main():
    module = AnsibleModule({
        "host": {"required": True},  # Ansible prints warnings without the host
        "home": {"required": True},
        "config": {"required": True, "no_log": True},
        "texts": {"type": "list", "required": True},  # the keys with string values, which may name files
        "pending": {"type": "list", "default": []},  # the keys whose files the role has yet to write
        "user": {"default": ""},  # who must be able to read the files
        "package": {"required": True},
        "discard_package": {"type": "bool", "default": False},
        "needs_instances": {"type": "bool", "default": False},
    }, supports_check_mode=True)
    package = Path(module.params["package"])
    try:
        with tempfile.TemporaryDirectory(prefix="roundtable-", dir=package.parent) as folder:  # /tmp may be noexec
            validate(module, Path(folder))
    finally:
        if module.params["discard_package"]:
            package.unlink()


if __name__ == "__main__":
    main()
