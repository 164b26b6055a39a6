"""Dynamic resources for systems that have no Pulumi provider, one package per system."""
