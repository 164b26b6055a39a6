"""Output for terminals and pipes: what a stream can show, how text wraps, and how tables are laid out.

rich measures, wraps and colours. It only gets plain text, never markup. It is imported where it is needed,
since that takes as long as a command's start, and most output needs none of it.
"""
