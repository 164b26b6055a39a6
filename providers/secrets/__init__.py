"""Generated secrets."""

from providers.secrets.random_password import (
    RandomPassword,
    RandomPasswordArgs,
    RandomPasswordProvider,
    random_password,
)
