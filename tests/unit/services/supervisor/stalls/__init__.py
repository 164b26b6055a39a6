"""Tests of the detection and the end of stalls."""
