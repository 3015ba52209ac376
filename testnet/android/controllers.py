"""Bumble's virtual controllers, divided into rooms: only those in the same room are in range of each other."""

# Bumble is not installed with the linters, and the base classes are untyped.
# mypy: disable-error-code="import-not-found"

import asyncio
import os

from bumble import hci, ll

from testnet.ble.foreign.radio import Adapter, Air


def private_address() -> hci.Address:
    return hci.Address.generate_private_address(os.urandom(16))


class Controller(Adapter):
    room = "market"

    def __init__(self, medium: Medium) -> None:
        address = hci.Address(os.urandom(4) + b"\xaa\x00", hci.Address.PUBLIC_DEVICE_ADDRESS)
        super().__init__(str(address), link=medium, public_address=address)

    def move(self, room: str) -> None:
        """Changes the room, which makes all links time out at both ends."""
        if room == self.room:
            return
        self.room = room
        reason = hci.HCI_ErrorCode.CONNECTION_TIMEOUT_ERROR
        for connection in list(self.le_connections.values()):
            connection.send_ll_control_pdu(ll.TerminateInd(reason))
            self.on_le_disconnected(connection, reason)

    def remove(self) -> None:
        self.pending_le_connection = None
        for advertiser in [self.le_legacy_advertiser, *self.advertising_sets.values()]:
            advertiser.stop()
        self.move("")
        self.link.remove_controller(self)


class PhoneController(Controller):
    """Has advertising sets, each with its own address."""

    le_features = Controller.le_features | hci.LeFeatureMask.LE_EXTENDED_ADVERTISING

    def initiate(self, peer: hci.Address) -> None:
        """Connects at the peer's next advertisement. Bumble's Device.connect can return an incoming link instead."""
        # Bumble indexes links by the peer's address alone, so each link needs a new one.
        self.random_address = private_address()
        self.pending_le_connection = hci.HCI_LE_Create_Connection_Command(
            le_scan_interval=96,
            le_scan_window=96,
            initiator_filter_policy=0,
            peer_address_type=peer.address_type,
            peer_address=peer,
            own_address_type=hci.OwnAddressType.RANDOM,
            connection_interval_min=12,
            connection_interval_max=12,
            max_latency=0,
            supervision_timeout=500,
            min_ce_length=0,
            max_ce_length=0,
        )


class Medium(Air):
    def send_advertising_pdu(self, sender: Controller, packet: ll.AdvertisingPdu) -> None:
        for receiver in self.controllers - {sender}:
            asyncio.get_running_loop().call_soon(self.deliver, sender, receiver, packet)

    def deliver(self, sender: Controller, receiver: Controller, packet: ll.AdvertisingPdu) -> None:
        if sender.room == receiver.room:
            receiver.on_ll_advertising_pdu(packet)
