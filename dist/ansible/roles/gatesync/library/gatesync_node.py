#!/usr/bin/python
"""The module with which the role gatesync runs `gatesync up` and `gatesync config set`."""

import json
import os
import shutil
import time

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: gatesync_node
short_description: Run a gatesync node as a service
description: Creates or updates the node of this host. It waits until the node is ready.
options:
  join: {description: The members that a new node asks. Without any it creates a cluster., type: list, elements: str}
  secret: {description: The join secret., type: str}
  flags: {description: The flags of C(gatesync up) without dashes., type: dict}
  settings: {description: Keys and values of gatesync.yaml., type: dict}
  secret_settings: {description: Settings whose values are not logged., type: dict}
  timeout: {description: The seconds that each wait may take., type: int, default: 300}
"""

DATA_DIR = "/var/lib/gatesync"
RESERVED_FLAGS = {"service", "json", "dry-run", "timeout", "data-dir", "secret-file", "token", "token-file"}


def spelled(value):
    """Returns a value of YAML as gatesync reads it."""
    if isinstance(value, list):
        return ",".join(map(spelled, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


class Node:
    """The node of this host. In check mode, no method changes it."""

    def __init__(self, module):
        self.module = module
        self.params = module.params
        self.program = module.get_bin_path("gatesync", opt_dirs=["/usr/local/bin"])
        self.flags = {name.replace("_", "-"): value for name, value in self.params["flags"].items() if value is not None}
        self.settings = {**self.params["settings"], **self.params["secret_settings"]}
        self.changed = False
        self.changes = []
        self.extra_files = []

    def fail(self, message):
        self.module.fail_json(msg=message, changed=self.changed)

    def check_input(self):
        for name in sorted(RESERVED_FLAGS.intersection(self.flags)):
            self.fail("The role does not take the flag %s. Remove it from gatesync_flags." % name)
        for key, value in self.settings.items():
            if isinstance(value, dict):
                self.fail("gatesync_settings has a mapping under %s. Write each key with dots, like log.level." % key)
            if key.startswith("trees.") and key.endswith(".path"):
                self.fail("Set %s with tree in gatesync_flags." % key)

    def is_supported(self):
        """Reports whether the program is of version 1.0.0 or later. Earlier ones have no number to compare."""
        return self.program is not None and "--json" in self.module.run_command([self.program, "up", "--help"])[1]

    def run(self, *args, stdin=None):
        code, out, err = self.module.run_command([self.program, *args], data=stdin, expand_user_and_vars=False)
        if code != 0:
            self.fail(err.strip() or out)
        for line in err.splitlines():
            if line.startswith("warning: "):
                self.module.warn(line[len("warning: "):])
        return json.loads(out)

    def up(self):
        args = ["up", "--service", "--json", "--timeout=%ds" % self.params["timeout"]]
        for name, values in self.flags.items():
            args += ["--%s=%s" % (name, spelled(value)) for value in (values if isinstance(values, list) else [values])]
        if self.params["secret"]:
            args.append("--secret-file=/dev/stdin")
        if self.params["join"]:
            args.append(",".join(self.params["join"]))
        if self.module.check_mode:
            args.append("--dry-run")
        result = self.run(*args, stdin=self.params["secret"])
        self.changed |= result["changed"]
        self.changes += result.get("changes") or []
        self.extra_files = result.get("extra_files") or []

    def is_turned_off(self):
        """Reports whether the operator has disabled and stopped the service, as on a node that runs from cron."""
        return all(self.module.run_command(["systemctl", question, "gatesync"])[0] != 0 for question in ("is-enabled", "is-active"))

    def configure(self):
        """Writes the settings, and reports whether one has changed. Check mode writes to a copy of the file."""
        if not self.settings:
            return False
        data_dir = DATA_DIR
        if self.module.check_mode:
            data_dir = self.module.tmpdir
            shutil.copy(os.path.join(DATA_DIR, "gatesync.yaml"), data_dir)
        options = ["--json", "--data-dir", data_dir]
        before = {s["key"]: s["value"] for s in self.run("config", "--all", *options)["in_force"]}
        # The copy lacks the trees that `up` would add.
        new_trees = tuple(c["key"][:-len("path")] for c in self.changes if c["key"].endswith(".path") and c["key"] not in before)
        count = len(self.changes)
        for key, value in self.settings.items():
            args = ["unset", *options, "--", key] if value is None else ["set", *options, "--", key, spelled(value)]
            if key.startswith(new_trees) or self.run("config", *args)["changed"]:
                shown = "(hidden)" if key in self.params["secret_settings"] else spelled(value)
                self.changes.append({"key": key, "from": before.get(key, ""), "to": "(default)" if value is None else shown})
                self.changed = True
        return len(self.changes) > count

    def await_ready(self):
        """Waits until the next node may restart."""
        deadline = time.monotonic() + self.params["timeout"]
        while True:
            _, out, err = self.module.run_command([self.program, "status", "--json"])  # a finding changes the exit code
            status = json.loads(out or "{}")
            unready = status.get("unready", [])
            only_drained = len(unready) == 1 and unready[0].startswith("this node is drained")
            if status.get("quorum") and (status.get("ready") or only_drained or not status.get("trees")):
                return
            if time.monotonic() > deadline:
                reason = "; ".join(unready) or err.strip() or "there is no quorum"
                self.fail("The node is not ready: %s. See `gatesync status`." % reason)
            time.sleep(0.5)

    def diff(self):
        sides = {"before": "from", "after": "to"}
        return {side: "".join("%s: %s\n" % (c["key"], c.get(field, "")) for c in self.changes) for side, field in sides.items()}


def main():
    module = AnsibleModule(
        argument_spec={
            "join": {"type": "list", "elements": "str", "default": []},
            "secret": {"type": "str", "no_log": True},
            "flags": {"type": "dict", "default": {}},
            "settings": {"type": "dict", "default": {}},
            "secret_settings": {"type": "dict", "default": {}, "no_log": True},
            "timeout": {"type": "int", "default": 300},
        },
        supports_check_mode=True,
    )
    node = Node(module)
    node.check_input()
    if module.check_mode and not os.path.exists(os.path.join(DATA_DIR, "node.json")):
        module.exit_json(changed=True, msg="The node would be created.")
    if not node.is_supported():
        if module.check_mode:
            module.exit_json(changed=True, msg="The node would be updated after the upgrade of the package.")
        node.fail("The role needs gatesync 1.0.0 or later. Set gatesync_package.")
    node.up()
    if node.configure() and not module.check_mode:
        node.up()  # restarts the service if a setting needs that
    if not module.check_mode and not node.is_turned_off():
        node.await_ready()
    module.exit_json(changed=node.changed, changes=node.changes, extra_files=node.extra_files, diff=node.diff())


if __name__ == "__main__":
    main()
