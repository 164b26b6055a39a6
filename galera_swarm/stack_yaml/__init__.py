"""The one reader of stack files. It is apart from `settings`, which takes long to import."""
