"""The typed client of a deployed stack: its outputs, its servers and the state of its members."""
