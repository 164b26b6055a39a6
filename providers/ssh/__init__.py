"""SSH, our only access to the servers. Host keys are recorded at first contact and verified from then on."""

from typing import TYPE_CHECKING

from providers import lazy
from providers.ssh.connection import connect, presented_host_key
from providers.ssh.errors import (
    AccessDeniedError,
    CommandFailedError,
    CommandTimedOutError,
    ConnectionLostError,
    HostKeyChangedError,
    LoginError,
    SshError,
    UnreachableError,
)
from providers.ssh.local_end import local_end
from providers.ssh.login import Login
from providers.ssh.session import Completed, Session
from providers.ssh.target import SshInputs, Target

if TYPE_CHECKING:
    from providers.ssh.host_key import HostKey, HostKeyArgs, HostKeyProvider
else:
    __getattr__ = lazy.exports(__name__)
