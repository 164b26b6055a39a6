"""Database backups: an agent beside each member, and a restic repository."""

from components.backup.component import FIGURES, Backup, BackupArgs
from components.backup.of_stack import declare_backup

__all__ = ["FIGURES", "Backup", "BackupArgs", "declare_backup"]
