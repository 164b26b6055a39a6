"""Code that the agents share. Every agent's bundle carries it, and it uses only the standard library."""
