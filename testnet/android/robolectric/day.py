"""A simulated day of a closed wallet that carries its neighbours' payments and is paid itself.

The phone sleeps whenever the app holds no wake lock, and all clocks then jump towards its next alarm. Time with a wake lock
passes in real time, so a slow machine can only make the result worse.
"""

import sys

from testnet.android.harness import Phone
from testnet.android.robolectric.phone import AppPhone, AppWorld
from testnet.android.support import wait_for

AWAKE_S_MAX = 30 * 60
WAKEUPS_MAX = 400
HOUR_S = 3_600
NETWORKS: dict[str, dict[str, object]] = {
    "offline": {"wifi": "none"},
    "wifi": {"wifi": "kept"},  # Without internet.
    "mobile": {"wifi": "none", "cellular": True},
    "online": {"wifi": "online"},  # The link to the bank stays open, as with Stay connected.
}
# The hours at which a neighbour comes by with a new payment, and whether it is to the phone's owner.
VISITS = {8: False, 9: True, 11: False, 13: True, 15: False, 17: True, 19: False, 20: False}


def poster(phone: AppPhone | Phone, amount_minor: int) -> str:
    request = {"amount_minor": amount_minor, "standing": True, "expires_s": 48 * HOUR_S}
    return str(phone.call("/v1/requests", request)["uri"])


def has_synced(phone: Phone) -> bool:
    return any(peer["in_sync"] for peer in phone.call("/v1/peers")["peers"])


def simulate(network: str, hours: int, visits: dict[int, bool], sdk: int = 36) -> dict[str, float]:
    """Checks that every payment is announced or carried, and settles. Returns the measurements."""
    with AppWorld(f"day-{network}") as world:
        world.add_wifi()
        ravi = AppPhone(world, "Ravi", sdk).start().launch().join()
        ravi.call("/app/preferences", {"language": "en", "notify": True, "speak": True})
        lata = world.customer("Lata", room="town")
        amounts = {hour: 100 * hour for hour in visits}
        links = {hour: poster(ravi if is_own else lata, amounts[hour]) for hour, is_own in visits.items()}
        lata.kill()
        asha = Phone(world, "Asha", room="home")
        asha.start().join().set_online(False)
        asha.kill()
        if network == "wifi":
            asha.config |= {"listen": ["0.0.0.0:0"], "mdns": True}

        ravi.set(**NETWORKS[network])
        ravi.command("swipeAway")
        started_s, before = world.now_s(), ravi.command("observe")
        for hour, is_own in visits.items():
            ravi.sleep_lightly(started_s + hour * HOUR_S - world.now_s())
            asha.start().set(room="market")
            payment = asha.pay(links[hour])
            if is_own:
                ravi.await_text("notifications", f"₹{hour} has arrived")
                ravi.await_text("spoken", f"₹{hour} has arrived")
                asha.await_state(payment, "received", "settled")
            else:
                wait_for("Ravi to take the payment", lambda: has_synced(asha))
            ravi.await_seen("awake", False)
            asha.set(room="home")
            asha.kill()
        ravi.sleep_lightly(started_s + hours * HOUR_S - world.now_s())
        after = ravi.command("observe")

        paid = sum(amounts.values())
        own = sum(amounts[hour] for hour, is_own in visits.items() if is_own)
        gains = {"Asha": -paid, "Ravi": own, "Lata": paid - own}
        if network in ("offline", "wifi"):
            assert set(world.bank.gains().values()) == {0}
            ravi.set(cellular=True)
            ravi.sleep(HOUR_S)
        assert world.bank.gains() == gains, world.bank.gains()
        status = ravi.launch().call("/v1/phone")
        assert status["mesh"]["problems"] in ([], ["wifi-off"]) and status["clock_ahead_s"] == 0, status
        world.audit()
    counts = {name: after["counts"].get(name, 0) - before["counts"].get(name, 0) for name in ("alarm", "scan")}
    return {"awake_s": after["awake_s"] - before["awake_s"], "packet": ravi.packet_wakeups, **counts}


def main() -> int:
    network = sys.argv[1]
    day = simulate(network, 24, VISITS)
    ratio = day["awake_s"] / AWAKE_S_MAX
    print(f"{network}: wake locks held {day['awake_s'] / 60:.1f} min, {ratio:.2f} of the limit of 30")
    print(f"  {day['alarm']} rounds, {day['scan']} scans; {sum(VISITS.values())} payments announced, all {len(VISITS)} settled")
    wakeups = day["alarm"] + day["packet"]
    print(f"  {wakeups} wake-ups, {day['packet']} of them by the bank's packets: {wakeups / WAKEUPS_MAX:.2f} of the limit of {WAKEUPS_MAX}")
    return 0 if ratio <= 1 and wakeups <= WAKEUPS_MAX else 1


if __name__ == "__main__":
    sys.exit(main())
