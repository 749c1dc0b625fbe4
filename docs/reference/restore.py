#!/usr/bin/env python3
"""Restores a backup from a Roundtable repository, without Roundtable: docs/reference/backup-format.md describes the format.

Needs Python 3.6, the commands zstd and b3sum, and for an encrypted repository the command age:
1.3 or later if the key is post-quantum.
"""

import argparse
import json
import os
import re
import struct
import subprocess
import sys

RUN, LARGEST = 1 << 17, 8 << 20
ENTRY = {1: struct.Struct("<32sIII"), 2: struct.Struct("<32sIIII")}  # by the manifest's version


def pipe(command, data):
    done = subprocess.run(command, input=data, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if done.returncode != 0:
        sys.exit("%s: %s" % (" ".join(command), done.stderr.decode(errors="replace").strip()))
    return done.stdout


def blake3(data):
    return pipe(["b3sum", "--no-names"], data).decode().strip()


def inflate(data):
    return pipe(["zstd", "-d", "-c", "-q", "--memory=512MB"], data)


def inflate_all(frames, sizes):
    """Decompresses many frames in one call, and splits the output by sizes."""
    plain = inflate(b"".join(frames)) if frames else b""
    if len(plain) != sum(sizes):
        sys.exit("a pack has segments of another size than it must")
    at, out = 0, []
    for size in sizes:
        out.append(plain[at:at + size])
        at += size
    return out


def check_age(identity):
    """Exits if age is too old for the key. Its own error would suggest that the key is damaged."""
    with open(identity, "rb") as f:
        post_quantum = b"AGE-SECRET-KEY-PQ-" in f.read()
    if not post_quantum:
        return
    version = re.match(rb"v?(\d+)\.(\d+)", pipe(["age", "--version"], b""))
    if version and (int(version.group(1)), int(version.group(2))) < (1, 3):
        sys.exit("the key is post-quantum, which needs age 1.3 or later: get it from https://age-encryption.org")


class Repository:
    def __init__(self, path, identity):
        self.path, self.identity = path, identity
        lines = self.read("format").split(b"\n")
        if lines[0] != b"roundtable backup repository" or lines[1] != b"version 1":
            sys.exit("%s has no repository that is known here" % path)
        text = b"\n".join(lines[:-2]) + b"\n"
        if lines[-2] != b"blake3 " + blake3(text).encode():
            sys.exit("format is damaged")
        self.id = lines[2].split()[1].decode()
        self.encrypted = lines[3].startswith(b"age ")
        if self.encrypted and not identity:
            sys.exit("the repository is encrypted: --identity is needed")

    def read(self, name):
        with open(os.path.join(self.path, *name.split("/")), "rb") as f:
            return f.read()

    def open(self, data):
        return pipe(["age", "--decrypt", "--identity", self.identity], data) if self.encrypted else data

    def object(self, folder, ref):
        name = "%s/%s/%08d" % (folder, ref["of"], ref["number"])
        data = self.read(name)
        if len(data) != ref["size"] or blake3(data) != ref["blake3"]:
            sys.exit("%s is damaged" % name)
        return self.open(data)

    def manifest(self, backup):
        data = self.open(self.read("manifests/" + backup))
        if data[:8] != b"RTMANI1\n" or data[8:40].hex() != blake3(data[40:]):
            sys.exit("manifests/%s is damaged" % backup)
        manifest = json.loads(inflate(data[40:]).decode())
        if manifest["id"] != backup or manifest["repository"] != self.id:
            sys.exit("manifests/%s is another backup's" % backup)
        return manifest


def fixed_lengths(size, shift):
    """Yields the length of each segment of a file that is cut at fixed offsets."""
    at, i, length = 0, 0, 1 << shift
    while at < size:
        yield min(length, size - at)
        at += length
        i += 1
        if i % RUN == 0 and length < LARGEST:
            length *= 2


def segments(f, entries):
    """Yields the offset, length and entry of each segment of a file."""
    first, size = f.get("first", 0), f.get("size", 0)
    if "segments" in f:
        lengths = [entry[4] for entry in entries[first:first + f["segments"]]]
    else:
        lengths = list(fixed_lengths(size, f["shift"]))
    if sum(lengths) != size:
        sys.exit("the segments of %r have another size than they must" % f["path"])
    offset = 0
    for i, length in enumerate(lengths):
        yield offset, length, entries[first + i]
        offset += length


def safe(path):
    parts = path.split("/")
    if path.startswith("/") or any(p in ("", ".", "..", "finalizers", "safety.dat") for p in parts):
        sys.exit("the manifest has a path that it must not have: %r" % path)
    return os.path.join(*parts)


def restore(repository, backup, folder):
    manifest = repository.manifest(backup)
    layout = ENTRY.get(manifest["version"])
    if not layout:
        sys.exit("the backup has a newer format than this script knows")
    os.makedirs(folder)  # fails if it exists
    tables = b"".join(inflate(repository.object("tables", t)) for t in manifest["tables"])
    if len(tables) != manifest["entries"] * layout.size:
        sys.exit("the tables have another size than they must")
    entries = list(layout.iter_unpack(tables))
    by_pack = {}  # pack -> (offset in the pack, stored bytes, path, offset in the file, bytes)
    for f in manifest["files"]:
        path = os.path.join(folder, safe(f["path"]))
        if f.get("dir"):
            os.mkdir(path)
            continue
        with open(path, "xb") as out:
            out.truncate(f.get("size", 0))
        for offset, length, entry in segments(f, entries):
            pack, at, stored = entry[1:4]
            if stored:
                by_pack.setdefault(pack, []).append((at, stored, path, offset, length))
    for pack in sorted(by_pack):
        body = repository.object("packs", manifest["packs"][pack])
        wanted = sorted(by_pack[pack])
        packed = [w for w in wanted if w[1] < w[4]]
        plain = iter(inflate_all([body[w[0]:w[0] + w[1]] for w in packed], [w[4] for w in packed]))
        for at, stored, path, offset, length in wanted:
            data = next(plain) if stored < length else body[at:at + stored]
            with open(path, "r+b") as out:
                for i in range(0, length, 4096):  # all-zero pages stay holes
                    page = data[i:i + 4096]
                    if page.strip(b"\0"):
                        out.seek(offset + i)
                        out.write(page)
    for f in reversed(manifest["files"]):
        path = os.path.join(folder, safe(f["path"]))
        os.chmod(path, f["mode"])
        os.utime(path, ns=(f["mtime"], f["mtime"]))
    os.sync()


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("repository", help="the folder of the repository, or a copy of the bucket")
    parser.add_argument("backup", nargs="?", help="which backup; without one they are listed")
    parser.add_argument("folder", nargs="?", help="where to restore it: a folder that is not there yet")
    parser.add_argument("--identity", help="age's identity file, for an encrypted repository")
    a = parser.parse_args()
    if a.backup and not a.folder:
        parser.error("name the folder to restore into")
    if a.identity and os.path.isfile(a.identity):
        check_age(a.identity)
    repository = Repository(a.repository, a.identity)
    if a.backup:
        restore(repository, a.backup, a.folder)
        return
    damaged = []
    for backup in sorted(os.listdir(os.path.join(a.repository, "manifests"))):
        try:
            m = repository.manifest(backup)
            print(backup, json.dumps(m["meta"], sort_keys=True), "%d bytes" % m["size"])
        except (SystemExit, OSError, LookupError, TypeError, ValueError) as e:
            damaged.append("backup %s cannot be read: %s" % (backup, e))
    if damaged:
        sys.stdout.flush()
        sys.exit("\n".join(damaged))


if __name__ == "__main__":
    try:
        main()
    except OSError as e:
        sys.exit(str(e))
