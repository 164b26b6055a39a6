"""Installs the tools that servers need for backups, and the Python that members share with them."""

from providers.backup.python_volume import PythonVolume, PythonVolumeArgs, PythonVolumeProvider
from providers.backup.tools import BackupTools, BackupToolsArgs, BackupToolsProvider
