"""Records the fixtures of EarlierDataTest from a node with three shards, into this file's directory."""
import json
import pathlib
import subprocess
import sys
import tempfile
import time
import zipfile

from recorded_log import check_id
from recording_client import Client

HERE = pathlib.Path(__file__).parent
TAGS = ["{b}", "{c}", "{a}"]  # in the order of their shards
STAGES = ["snapshot", "log"]


def record(level, write, questions, others=()):
    """Calls write(client, stage) before and after a snapshot. In the questions, % stands for each tag and stage.

    With the third argument "archive", it records an archive instead, whose base lies between the stages, with the replies inside.
    """
    launcher, port, archives = sys.argv[1], int(sys.argv[2]), sys.argv[3:] == ["archive"]

    def flotilla(*words):
        return subprocess.run([launcher, *words, "--dir", cluster], check=True, stdout=subprocess.PIPE).stdout

    with tempfile.TemporaryDirectory() as cluster, tempfile.TemporaryDirectory() as archive:
        try:
            flotilla("up", "--nodes", "1", "--shards", "3", "--plain", "--port", str(port))
            client = Client(port + 500)
            write(client, "snapshot")
            flotilla(*(["archive", "start", archive] if archives else ["snapshot"]))
            write(client, "log")
            for tag in TAGS:
                client.call(f"SET {tag}marker 1")
            asked = ["DBSIZE", *(q.replace("%", f"{tag}{stage}-") for stage in STAGES for tag in TAGS for q in questions), *others]
            answers = "".join(f"{q}\n  {client.call(q)}\n" for q in asked)
            if archives:
                flotilla("archive", "sync")
                flotilla("archive", "stop")
                pack(f"archive-of-level-{level}.zip", {"archive": pathlib.Path(archive)}, answers)
                return
            (HERE / f"answers-of-level-{level}.txt").write_text(answers)
            shards = json.loads(flotilla("verify", "-o", "json"))["shards"]
            time.sleep(7)  # A checkpoint follows five seconds after a write.
            save(level, next(pathlib.Path(cluster).rglob("node.identity")).parent, shards)
        finally:
            flotilla("down")


def save(level, data, shards):
    digests = []
    for tag, shard in zip(TAGS, shards):
        log = next(path for path in data.rglob("log_inprogress_0") if f"{tag}marker".encode() in path.read_bytes())
        digests.append(f"{log.parents[1].name} {check_id(log, int(shard['index']))} {shard['replicas'][0]['digest']}\n")
    (HERE / f"digest-of-level-{level}.txt").write_text("".join(digests))
    pack(f"data-of-level-{level}.zip", {"": data})


def pack(name, directories, answers=None):
    """Writes each directory into the file under its key."""
    with zipfile.ZipFile(HERE / name, "w", zipfile.ZIP_DEFLATED) as archive:
        for key, directory in directories.items():
            for path in sorted(directory.rglob("*")):
                if path.name != "in_use.lock":  # It holds the host's name.
                    archive.write(path, key / path.relative_to(directory))
        if answers:
            archive.writestr("answers.txt", answers)
