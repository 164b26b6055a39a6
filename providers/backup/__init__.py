"""Installs the tools that servers need before backups can be taken on them."""

from providers.backup.tools import BackupTools, BackupToolsArgs, BackupToolsProvider
