"""The idle container that keeps each server in the overlay network."""

from tests.unit.components.stacks import SERVICE, SYNCED, Stacks


def test_every_server_gets_one_on_the_members_network_without_their_secrets(stacks: Stacks) -> None:
    engine = stacks.first(3)
    anchor, member = (engine[SERVICE, name].plain for name in ("network-anchor", "galera-1"))
    assert anchor["mode"] == {"global": True}
    networks = [service["taskSpec"]["networksAdvanceds"][0] for service in (anchor, member)]
    assert networks[0] == {**networks[1], "aliases": []}
    inside = anchor["taskSpec"]["containerSpec"]
    assert inside["image"] == member["taskSpec"]["containerSpec"]["image"]
    assert not inside.get("secrets")
    assert not inside.get("mounts")


def test_it_changes_only_after_all_members_are_synced(stacks: Stacks) -> None:
    engine = stacks.first(3)
    assert {resource.urn for resource in engine.of_type(SYNCED)} <= engine.before(
        engine[SERVICE, "network-anchor"]
    )
