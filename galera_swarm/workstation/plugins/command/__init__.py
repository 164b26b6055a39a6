"""A substitute in Python for Pulumi's plugin `command`, for machines that cannot download that plugin."""
