"""Shared by the role's modules: runs the program, and interprets the results of `roundtable doctor`."""

import json
import shutil
import subprocess

DOCTOR_TIMEOUT = 180  # seconds; a hung network share would block it forever

# A member that fails one of these checks never becomes fit, however long the role waits. The other checks concern
# optional features or other members, or may pass a moment later.
ESSENTIAL_CHECKS = {
    "address", "ports", "nodeos", "nodeos config", "chain data", "chain id", "signer", "signing key", "finalizer key",
}


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, check=False, **options)


def output(*command):
    """Returns what a command prints, or "" if it is not installed or fails."""
    if not shutil.which(command[0]):
        return ""
    result = run(*command)
    return result.stdout.strip() if result.returncode == 0 else ""


def installed_version():
    state, _, version = output("dpkg-query", "-Wf", "${db:Status-Status} ${Version}", "roundtable").partition(" ")
    return version if state == "installed" else ""


def json_with(field, result):
    """Returns the JSON object that a command printed first, or None unless it has the field."""
    try:
        value, _ = json.JSONDecoder().raw_decode(result.stdout)
    except ValueError:
        return None
    return value if field in value else None


def with_hint(text, hint):
    return f"{text} (hint: {hint})" if hint else text


def doctor(home, chain_api):
    """Returns the essential checks that failed, and the other problems, as two lists of strings."""
    flags = ["--chain-api", chain_api] if chain_api else []
    try:
        result = run("roundtable", "doctor", "--home", home, "--output", "json", *flags, timeout=DOCTOR_TIMEOUT)
    except subprocess.TimeoutExpired:
        return [], [f"the host was not checked: `roundtable doctor` took more than {DOCTOR_TIMEOUT} seconds"]
    report = json_with("checks", result)
    if report is None:
        return [], [f"the host was not checked: `roundtable doctor` failed: {result.stderr or result.stdout}"]
    failures, warnings = [], []
    for check in report["checks"]:
        title = f"{check['name']} {check.get('subject', '')}".strip()
        text = with_hint(f"{title}: {check['detail']}", check.get("fix"))
        if check["status"] == "failed" and check["name"] in ESSENTIAL_CHECKS:
            failures.append(text)
        elif check["name"] == "cluster":
            continue  # the alerts of `roundtable status`, which every member would repeat
        elif check["name"] == "member" and not report["running"]:
            continue  # the others may be about to start, too
        elif check["status"] in ("failed", "warning"):
            warnings.append(text)
        elif check["status"] == "unknown" and check["name"] == "signing key" and not chain_api:
            warnings.append("the signing key is only checked once the node is in sync, unless you set roundtable_chain_api")
    return failures, warnings
