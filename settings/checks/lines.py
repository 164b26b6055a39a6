"""The former name of `settings.checks.release_series`, which users' programs may still import."""

from settings.checks.release_series import *  # noqa: F403
