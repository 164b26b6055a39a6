"""Unit tests of the sandbox's API, without an HTTP server: masks, filters, orders and the wire format."""
