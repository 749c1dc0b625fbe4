#!/usr/bin/python3
"""Waits until the cluster, as this host's manager sees it, meets a condition. Otherwise it fails and says why.

  leader    the cluster has a raft leader
  idle      no rollout is running
  member    this member is healthy and runs its current configuration
  spare     the cluster can spare this member for a restart
  cluster   all members but the readers are healthy, and one produces or production was yielded
"""

import json
import time
from types import SimpleNamespace

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.roundtable import doctor, run

MAX_LAG = 2  # slots, as for `healthcheck --role synced`
DOCTOR_FIRST, DOCTOR_EVERY = 10, 60  # seconds; some checks need a node that has loaded its data or caught up

# Alerts that say production is not safe now. Others, such as a failed backup or a missing key, may be just what the
# operator is about to fix.
BLOCKING_ALERTS = {"double_signed", "gate_sealed", "holder_silent", "holder_unfit", "holder_paused", "finality_stands"}

# Operations that a restart does not disturb.
HARMLESS_OPERATIONS = {"verify", "sweep", "scan"}


class Failed(Exception):
    """A problem that waiting does not solve."""


def roundtable(home, *args):
    return run("roundtable", *args, "--home", home)


def health_problems(member):
    name = member["id"]
    if not member["alive"]:
        return [f"{name} is not alive"]
    if member["suffrage"] != "voter" and not member.get("nonvoter"):
        return [f"{name} has no vote"]
    if member["fit"] or member["role"] == "witness":
        return []
    excluded = member["nofailover"] or member["maintenance"] or member["role"] == "reader"
    if excluded and member["node"] == "running" and member["head"]["num"] > 0 and member["lag"] <= MAX_LAG:
        return []
    return [f"{name} is not fit: {member['reason']} (its node is {member['node']})"]


def rolled_back(member):
    home = member.get("home", {})
    return bool(home.get("offers")) and home["offers"] == home.get("refused")


def rollout_problems(member):
    home = member.get("home", {})
    if rolled_back(member):
        return [f"the new configuration of {member['id']} failed and was rolled back: see `roundtable operations`"]
    if home.get("offers") and home.get("auto"):
        return [f"{member['id']} waits for the rollout of its configuration: see `roundtable status`"]
    return []


def operation_problems(status):
    return [f"operation {o['id']} ({o['kind']}) is running"
            for o in status["operations"] if o["kind"] not in HARMLESS_OPERATIONS]


def production_problems(status):
    if status.get("no_producer"):
        return []
    problems = [a["text"] for a in status.get("alerts") or [] if a["code"] in BLOCKING_ALERTS]
    lease = status["lease"]
    if "yielded" not in lease and (lease["epoch"] == 0 or lease["released"] or lease["slots_left"] < 0):
        problems.append(f"no member may sign: {lease['reason']}")
    return problems


def spare_problems(status, me, others):
    voters = [m for m in status["members"] if m["suffrage"] == "voter"]
    stuck = {a.get("member") for a in status.get("alerts") or [] if a["code"] == "log_stuck"}
    remaining = [m for m in voters if m["alive"] and m["id"] not in stuck and m is not me]
    problems = operation_problems(status)
    if 2 * len(remaining) <= len(voters) and not status.get("no_producer"):  # relays serve without a majority
        problems.append(f"without {me['id']}, only {len(remaining)} of {len(voters)} voters would be alive")
    if health_problems(me) and me["role"] != "holder":
        return problems  # it contributes only its vote, and the update may repair it
    for member in others:
        problems += health_problems(member) + rollout_problems(member)
        if member.get("returning"):
            problems.append(f"{member['id']} waits for its peers and clients to come back")
    if status["maintenance"]:
        problems.append("the cluster is in maintenance")
    if me["role"] == "holder" and not any(member["fit"] for member in others):
        problems.append(f"no standby could take over from {me['id']}")
    return problems + production_problems(status)


def problems_now(args):
    result = roundtable(args.home, "status", "--output", "json")
    if result.returncode != 0:
        return [f"the manager does not answer: {result.stderr.strip() or result.stdout.strip()}"]
    status = json.loads(result.stdout)
    if status["member"] != args.member:
        return [f"the manager of {args.member} does not answer: see `journalctl -u {args.unit}`"]
    if not status["leader"]:
        return ["no raft leader is known: see runbook.md"]
    me = next((m for m in status["members"] if m["id"] == args.member), None)
    if me is None:
        return [f"{args.member} has not joined the cluster"]
    essential = [m for m in status["members"] if m["role"] != "reader"]  # production needs only a reader's vote
    others = [m for m in essential if m is not me]
    rollouts = [f"rollout {o['id']} is running" for o in status["operations"] if o["kind"] == "rollout"]

    if args.condition == "leader":
        return []
    if args.condition == "idle":
        return rollouts
    if args.condition == "spare":
        return spare_problems(status, me, others)
    if args.condition == "cluster":
        problems = [p for m in essential for p in health_problems(m) + rollout_problems(m)]
        return problems + production_problems(status)
    problems = health_problems(me) + rollout_problems(me)
    if me["role"] != "witness":
        problems += rollouts
    if (me["node"] == "failed" or rolled_back(me)) and not status["operations"]:
        raise Failed(*problems)
    if not problems and me["role"] != "witness":
        synced = roundtable(args.home, "healthcheck", "--role", "synced")
        if synced.returncode != 0:
            problems.append(synced.stderr.strip())
    return problems


def wait(args):
    time.sleep(args.settle)
    deadline, next_doctor = time.monotonic() + args.timeout, time.monotonic() + DOCTOR_FIRST
    warnings = []
    while problems := problems_now(args):
        if time.monotonic() > deadline:
            raise Failed(f"After {args.timeout} seconds:", *problems, *warnings)
        if args.condition == "member" and time.monotonic() > next_doctor:
            failures, warnings = doctor(args.home, args.chain_api)
            if failures:
                raise Failed(*problems, *failures)
            next_doctor = time.monotonic() + DOCTOR_EVERY
        time.sleep(1)


def main():
    module = AnsibleModule({
        "condition": {"required": True, "choices": ["leader", "idle", "member", "spare", "cluster"]},
        "home": {"required": True},
        "unit": {"required": True},
        "member": {"required": True},
        "chain_api": {"default": "", "no_log": True},
        "timeout": {"type": "int", "required": True},  # seconds
        "settle": {"type": "int", "default": 0},  # seconds for the manager to notice changed files
    }, supports_check_mode=True)
    try:
        wait(SimpleNamespace(**module.params))
    except Failed as failure:
        module.fail_json(msg="\n".join(failure.args))
    module.exit_json(changed=False)


if __name__ == "__main__":
    main()
