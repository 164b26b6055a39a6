"""A private CA and the certificates that it signs. Keys are secrets, and a due renewal shows as a diff."""

from providers.pki.authority import Authority, AuthorityArgs, AuthorityProvider
from providers.pki.certificate import Certificate, CertificateArgs, CertificateProvider
from providers.pki.clock import mistimed, mistimed_of
from providers.pki.expired import ExpiryChecks, waits_for_renewal_only
from providers.pki.served import served_until, sql_served_until
from providers.pki.succession import parted, step_of_this_run
from providers.pki.validity import Validity
