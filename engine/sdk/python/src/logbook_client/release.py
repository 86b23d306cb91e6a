"""The client version, which matches the broker release."""

VERSION = "1.6.0"
