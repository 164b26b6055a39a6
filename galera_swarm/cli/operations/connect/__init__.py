"""`connect`: connection settings for applications."""
