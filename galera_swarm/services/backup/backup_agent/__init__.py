"""The backup agent beside each member. Standard library only: it runs inside the database's image."""
