"""Python drivers that use asyncio."""

import pytest
from harness.locks import EXTEND, assert_passes, driver, run, turn


@pytest.mark.parametrize("function", ["connect", "acquire"])
def test_plain_functions_that_an_async_one_returns_run_in_the_event_loop(function):
    assert_passes(run(driver("plain_functions_in_loop", async_function=function),
                      clients={"A": turn("0s", "1s", EXTEND)}, requires=["A released"]))
