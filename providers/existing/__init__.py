"""Servers that a stack uses without owning them: it claims them first, and restores them on deletion."""

from providers.existing.server_provider import (
    UNINSTALL,
    ExistingServer,
    ExistingServerArgs,
    ExistingServerProvider,
)
