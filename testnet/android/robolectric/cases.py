"""The base class of the tests, each of which has its own bank and phone."""

import unittest
from collections.abc import Callable
from typing import Any

from testnet.android.harness import Refused
from testnet.android.robolectric.phone import AppPhone, AppWorld
from testnet.android.scenario import Scenario


class AppCase(Scenario):
    sdk = 0
    world: AppWorld

    def setUp(self) -> None:
        self.world = self.enterContext(AppWorld(self.id().partition("robolectric.")[2]))

    def phone(self, **settings: object) -> AppPhone:
        """Returns Ravi's phone, with a process that has not been launched."""
        phone = AppPhone(self.world, "Ravi", self.sdk, **settings).start()
        self.addCleanup(phone.kill)
        return phone

    def customer(self, **settings: object) -> AppPhone:
        return self.phone(**settings).launch().join()

    def assert_refused(self, code: str, result: Callable[[], Any]) -> None:
        with self.assertRaises(Refused) as refused:
            result()
        self.assertEqual(refused.exception.code, code)


def on_both_versions(namespace: dict[str, Any]) -> None:
    """Replaces each test class of a module by one for Android 10 and one for Android 16."""
    for name, case in list(namespace.items()):
        if isinstance(case, type) and issubclass(case, unittest.TestCase) and case.__module__ == namespace["__name__"]:
            del namespace[name]
            for sdk in 29, 36:
                namespace[f"{name}{sdk}"] = type(f"{name}{sdk}", (case,), {"sdk": sdk, "__module__": case.__module__})
