"""Tests of the supervisor beside each member."""
