"""A dependency-free client for Logbook brokers."""

import sys

# pip checks the version too, but the lessons import this package from its directory.
if sys.version_info < (3, 15):  # noqa: UP036
    raise ImportError(f"logbook_client needs Python 3.15 or later, but {sys.executable} is {sys.version.split()[0]}")

from .client import Client, Produced, Record
from .consumer import Consumer
from .errors import BrokerError, LogbookError, OffsetOutOfRange, ProtocolError, Unreachable
from .group import GroupConsumer
from .producer import Producer
from .release import VERSION as __version__

__all__ = [
    "BrokerError",
    "Client",
    "Consumer",
    "GroupConsumer",
    "LogbookError",
    "OffsetOutOfRange",
    "Produced",
    "Producer",
    "ProtocolError",
    "Record",
    "Unreachable",
    "__version__",
]
