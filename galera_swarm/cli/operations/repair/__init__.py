"""Undoes changes by hand that Pulumi would not notice."""
