"""Sets up the workstation (Pulumi, its plugins, Docker), and knows its paths and terminal."""
