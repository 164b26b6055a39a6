"""The former names of `components.infrastructure`, which users' programs may still import."""

from components.infrastructure import Infrastructure, ServiceHost

__all__ = ["Ground", "ServiceHost"]

Ground = Infrastructure
