"""The former name of `settings.release_series`, which users' programs may still import."""

from settings.release_series import *  # noqa: F403
from settings.release_series import Series

Line = Series
