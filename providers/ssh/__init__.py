"""SSH, our only access to the servers. Host keys are recorded at first contact and verified from then on."""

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

# Resources import Pulumi's SDK, which takes longer than most commands that use this package.
lazy from providers.ssh.host_key import HostKey, HostKeyArgs, HostKeyProvider
