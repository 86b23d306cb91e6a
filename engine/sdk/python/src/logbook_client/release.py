"""The client version, which matches the broker release."""

VERSION = "1.4.0-dev"
