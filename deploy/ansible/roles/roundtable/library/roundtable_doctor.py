#!/usr/bin/python3
"""Runs `roundtable doctor`. Problems that keep the member from working fail the task; others are warnings."""

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.roundtable import doctor


def main():
    module = AnsibleModule({
        "host": {"required": True},  # Ansible prints warnings without the host
        "home": {"required": True},
        "chain_api": {"default": "", "no_log": True},
        "only_warn": {"type": "bool", "default": False},
    })
    args = module.params
    failures, warnings = doctor(args["home"], args["chain_api"])
    if args["only_warn"]:
        failures, warnings = [], failures + warnings
    for warning in warnings:
        module.warn(f"{args['host']}: {warning}")
    if failures:
        module.fail_json(msg="\n".join(failures))
    module.exit_json(changed=False)


if __name__ == "__main__":
    main()
