"""The client version, which matches the broker release."""

VERSION = "1.8.0-dev"
