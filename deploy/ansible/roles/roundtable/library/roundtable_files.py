#!/usr/bin/python3
"""Writes the secret files of a home, and returns the names of those that changed. The task must have no_log.

Looping over the copy module would take several round trips for each file.
"""

import os
import pwd
import tempfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule


def is_current(path, content, mode, user):
    if not path.is_file():
        return False
    status = path.stat()
    return (status.st_uid, status.st_mode & 0o7777) == (user.pw_uid, mode) and path.read_bytes() == content


def write(path, content, mode, user):
    """Replaces a file atomically, since the manager may read it at any moment."""
    path.parent.mkdir(0o700, exist_ok=True)
    os.chown(path.parent, user.pw_uid, user.pw_gid, follow_symlinks=False)
    descriptor, draft = tempfile.mkstemp(prefix=".ansible-", dir=path.parent)
    try:
        with open(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fchown(descriptor, user.pw_uid, user.pw_gid)
            os.fchmod(descriptor, mode)
            os.fsync(descriptor)
        os.replace(draft, path)
    finally:
        Path(draft).unlink(missing_ok=True)


def main():
    module = AnsibleModule({
        "home": {"required": True},
        "user": {"required": True},
        "files": {"type": "dict", "required": True},
    }, supports_check_mode=True)
    home, user = Path(module.params["home"]), pwd.getpwnam(module.params["user"])
    names = []
    for name, text in module.params["files"].items():
        file = home / name, text.encode(), 0o700 if text.startswith("#!") else 0o600, user
        if is_current(*file):
            continue
        names.append(name)
        if not module.check_mode:
            write(*file)
    module.exit_json(changed=bool(names), names=names)


if __name__ == "__main__":
    main()
