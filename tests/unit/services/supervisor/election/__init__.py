"""The rules of an election, and what a member records and watches for them."""
