"""The client version, which matches the broker release."""

VERSION = "1.7.0"
