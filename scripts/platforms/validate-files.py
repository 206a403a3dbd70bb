"""Checks files in examples/deploy with their platforms' own schemas. It uses no network.
The files that scripts/real-platforms runs need no such check.

    pip install botocore                         # and put docker and systemd-analyze on the PATH
    python3 scripts/platforms/validate-files.py  # 3.15 or newer
"""

import json
import os
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

from botocore.loaders import Loader
from botocore.model import ServiceModel
from botocore.validate import validate_parameters

FOLDER = Path(__file__).resolve().parents[2] / "examples" / "deploy"


def tool(*words, name="file.yaml"):
    """A check that runs a command, with the path of the file in place of FILE."""

    def check(text):
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, name)
            path.write_text(text)
            # Docker is to ask no engine.
            env = {**os.environ, "DOCKER_HOST": f"unix://{folder}/none"}
            command = [str(path) if word == "FILE" else word for word in words]
            ended = subprocess.run(command, env=env, capture_output=True, text=True, timeout=300)
            assert ended.returncode == 0, ended.stdout + ended.stderr

    return check


def ecs(text):
    # A client would look for credentials, so this reads only the model.
    model = ServiceModel(Loader().load_service_model("ecs", "service-2"))
    shape = model.operation_model("RegisterTaskDefinition").input_shape
    validate_parameters(json.loads(text), shape)


def fly(text):
    config = tomllib.loads(text)
    served = set(config["http_service"].get("processes", []))
    assert served and served <= set(config["processes"]), "the service must name its processes"


swarm = tool("docker", "stack", "config", "--compose-file", "FILE")
systemd = tool("systemd-analyze", "verify", "--recursive-errors=no", "FILE", name="app.service")

FILES = [
    ("swarm.yaml", swarm),
    ("ecs-task.json", ecs),
    ("fly.toml", fly),
    ("systemd.service", systemd),
    ("systemd-fixed-members.service", systemd),
    ("ecosystem.json", json.loads),
]

failed_count = 0
for name, check in FILES:
    try:
        check((FOLDER / name).read_text())
        print(f"ok   {name}")
    except Exception as error:
        failed_count += 1
        print(f"FAIL {name}\n{error}")
print(f"{len(FILES) - failed_count} passed, {failed_count} failed")
sys.exit(1 if failed_count else 0)
