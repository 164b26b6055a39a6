"""The one resident process of a member. It starts the server in the stock image, and supervises it.

Begin with `__main__.py`, and then `lifecycle/loop.py`. The threads share `state.py`. The decisions are pure
functions, in `election/`, `health.py`, `rules.py` and `*rules.py`.
"""
