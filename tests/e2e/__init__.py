"""End-to-end tests: real Pulumi against real nested servers and real SQL."""
