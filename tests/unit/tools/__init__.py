"""Tests of the workstation's setup and of the Pulumi driver."""
