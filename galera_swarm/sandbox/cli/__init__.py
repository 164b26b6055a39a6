"""The sandbox's commands; `parser.py` lists them."""
