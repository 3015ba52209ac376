"""The base class of the scenarios: a new bank for each test, and an audit at its end."""

import unittest

from testnet.android.harness import Phone, Wallet, World
from testnet.android.support import wait_for


class Scenario(unittest.TestCase):
    def setUp(self) -> None:
        self.world = self.enterContext(World(self.id().rpartition(".")[2]))

    def tearDown(self) -> None:
        self.world.audit()

    def offline(self, name: str, **settings: object) -> Phone:
        """Returns a customer's phone whose only transport is Bluetooth."""
        phone = self.world.customer(name, **settings)
        phone.set_online(False)
        return phone

    def pay(self, payer: Wallet, payee: Wallet, amount_minor: int) -> str:
        payment = payer.pay(payee.request(amount_minor))
        self.await_accepted(payment, payer, payee)
        return payment

    def await_accepted(self, payment: str, *phones: Wallet) -> None:
        for phone in phones:
            phone.await_state(payment, "received", "settled")

    def settle(self, gains: dict[Wallet, int]) -> None:
        """Brings the phones online, and checks what each has gained according to itself and to the bank."""
        for phone in gains:
            phone.set_online(True)
        for phone, gain in gains.items():
            total = 0
            for payment, entry in phone.payments().items():
                phone.await_state(payment, "settled")
                total += entry["amount_minor"] * (1 if entry["direction"] == "in" else -1)
            balance = phone.call("/v1/balance")
            self.assertEqual(total, gain, phone.name)
            self.assertEqual((balance["promised_unsettled_minor"], balance["received_verified_minor"]), (0, 0))
        self.assertEqual(self.world.bank.gains(), {phone.name: gain for phone, gain in gains.items()})

    def await_problem(self, phone: Phone, problem: str) -> None:
        wait_for(problem, lambda: problem in phone.call("/v1/phone")["mesh"]["problems"])
        phone.await_bluetooth(False)
