"""SoftLayer (IBM Cloud Classic): keys, placement groups, security groups and virtual guests."""

from providers.softlayer.guest import VirtualGuest, VirtualGuestArgs
from providers.softlayer.mark import mark_of
from providers.softlayer.placement_group_provider import PlacementGroup, PlacementGroupArgs
from providers.softlayer.security_group_provider import SecurityGroup, SecurityGroupArgs
from providers.softlayer.ssh_key import SshKey, SshKeyArgs
