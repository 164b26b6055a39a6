"""Output for terminals and pipes: what a stream can show, how text wraps, and how tables are laid out."""
