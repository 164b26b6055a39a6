"""`up`, `preview`, `refresh` and `down`."""
