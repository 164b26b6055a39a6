"""Sets up the workstation (Pulumi, its plugins, Docker) and drives Pulumi for `up`, `down` and the like."""
