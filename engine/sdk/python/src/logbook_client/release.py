"""The client version, which matches the broker release."""

VERSION = "1.3.0-dev"
