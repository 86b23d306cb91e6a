"""Jupyter's settings for make notebook DIR=PATH, which writes only what the reader saves into that folder."""

import hashlib
import os

from jupyter_server.services.contents.filecheckpoints import AsyncFileCheckpoints


class OutsideCheckpoints(AsyncFileCheckpoints):  # type: ignore[misc]  # mypy cannot see Jupyter
    """Keeps checkpoints in .build. With one checkpoint_dir, files of the same name would share theirs."""

    def checkpoint_path(self, checkpoint_id: str, path: str) -> str:
        directory = os.environ["NOTEBOOK_CHECKPOINTS"]
        os.makedirs(directory, mode=0o700, exist_ok=True)
        name = os.fsencode(f"{checkpoint_id}/{path.strip('/')}")
        return os.path.join(directory, hashlib.sha256(name).hexdigest())


c = globals()["c"]  # Jupyter provides it
c.ContentsManager.checkpoints_class = OutsideCheckpoints
c.AsyncContentsManager.checkpoints_class = OutsideCheckpoints
c.MultiKernelManager.default_kernel_name = "logbook"
