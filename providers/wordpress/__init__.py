"""Installs a WordPress site once, and checks that it answers on every server."""

from providers.wordpress.errors import WordPressError
from providers.wordpress.site_provider import InstalledSite, InstalledSiteArgs, InstalledSiteProvider
