"""The client version, which matches the broker release."""

VERSION = "1.5.19"
