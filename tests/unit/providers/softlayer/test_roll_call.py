"""Many guests are read with one request, and none is taken for gone because a list leaves it out."""

from concurrent.futures import ThreadPoolExecutor

from providers.softlayer.roll_call import GuestCache
from tests.unit.providers.softlayer.fakes import REFUSALS, FakeAccount, FakeClock, api_on


def account_with(count: int) -> tuple[FakeAccount, list[int]]:
    account = FakeAccount(FakeClock())
    return account, [account.add(f"db-{number}", "example.com")["id"] for number in range(count)]


def test_a_refresh_of_200_servers_is_one_list() -> None:
    account, ids = account_with(200)
    api, roll = api_on(account), GuestCache("galera-swarm:test")
    with ThreadPoolExecutor(4) as pool:
        read = list(pool.map(lambda guest_id: roll.read(api, guest_id), ids))
    assert [guest and guest["id"] for guest in read] == ids
    assert account.calls == {"getVirtualGuests": 1}


def test_a_second_read_is_fresh() -> None:
    account, (first, second) = account_with(2)
    api, roll = api_on(account), GuestCache("galera-swarm:test")
    roll.read(api, first)
    account.guests[first] = {**account.guests[first], "notes": "new"}
    assert (roll.read(api, first) or {})["notes"] == "new"

    account.guests[second] = {**account.guests[second], "notes": "new"}
    account.clock.now += 11
    assert (roll.read(api, second) or {})["notes"] == "new", "an answer of long ago is none"


def test_an_unlisted_guest_is_read_by_id() -> None:
    account, (shown, hidden, gone) = account_with(3)
    api, roll = api_on(account), GuestCache("galera-swarm:test")
    listed = {shown: account.guests[shown]}
    account._getVirtualGuests = lambda **_: list(listed.values())  # type: ignore[method-assign]
    del account.guests[gone]
    assert roll.read(api, shown) == account.guests[shown]
    assert roll.read(api, hidden) == account.guests[hidden]
    assert roll.read(api, gone) is None
    assert account.calls == {"getVirtualGuests": 1, "getObject": 2}


def test_an_account_that_gives_no_list_is_asked_server_by_server() -> None:
    account, ids = account_with(5)
    account.fail["getVirtualGuests"] = [REFUSALS["no such price"]]
    api, roll = api_on(account), GuestCache("galera-swarm:test")
    for guest_id in ids + ids:
        assert roll.read(api, guest_id) == account.guests[guest_id]
    assert account.calls == {"getVirtualGuests": 1, "getObject": 10}
