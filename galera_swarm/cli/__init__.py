"""What the commands need beyond the Pulumi program: `commands`, `operations` and `status`, and `client`."""
