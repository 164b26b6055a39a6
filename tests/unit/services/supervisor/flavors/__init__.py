"""Tests of the server's options, accounts and programs, by flavor."""
