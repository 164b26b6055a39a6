"""Parsing of cron schedules."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.settings.cron import CronError, expanded


@pytest.mark.parametrize(
    ("text", "lists"),
    [
        ("17 3 * * *", "17 3 * 1,2,3,4,5,6,7,8,9,10,11,12 *"),
        ("*/20 0-2 1,15 jan-mar *", "0,20,40 0,1,2 1,15 1,2,3 *"),
        ("0 0 * 6 mon-fri", "0 0 * 6 1,2,3,4,5"),
        ("0 0 * 6 7", "0 0 * 6 0"),
        ("5/30 4 */10 2 Sun", "5,35 4 1,11,21,31 2 0"),
        ("@daily", "0 0 * 1,2,3,4,5,6,7,8,9,10,11,12 *"),
    ],
)
def test_a_schedule_in_numbers(text: str, lists: str) -> None:
    assert expanded(text) == lists


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "five fields"),
        ("3 * * *", "five fields"),
        ("60 3 * * *", "'60' for the minute"),
        ("0 24 * * *", "'24' for the hour"),
        ("0 0 0 * *", "'0' for the day of the month"),
        ("0 0 * 5-2 *", "'5-2' for the month"),
        ("0 0 * * someday", "'someday' for the day of the week"),
        ("*/0 0 * * *", "for the minute"),
        ("0,,1 0 * * *", "'' for the minute"),
        ("*-3 0 * * *", "for the minute"),
    ],
)
def test_invalid_schedules_are_refused(text: str, words: str) -> None:
    with pytest.raises(CronError, match=r"^(must|has) ") as caught:
        expanded(text)
    assert words in str(caught.value)


@given(st.text(alphabet="0123456789*/,- janmo@", max_size=24))
def test_any_text_is_a_schedule_or_refused(text: str) -> None:
    try:
        lists = expanded(text).split(" ")
    except CronError:
        return
    assert len(lists) == 5
    assert all(field == "*" or [*map(int, field.split(","))] for field in lists)
