"""Tests the address book and the calendar of headless Thunderbird. Requires the Debian package `thunderbird`."""

import mail
from conftest import needs
from dav import card, event
from test_dav import ann, received, server, tenant  # noqa: F401
from thunderbird import MBOX, TLS, Account, Thunderbird

pytestmark = needs("thunderbird")


def test_thunderbird_syncs_both_ways_and_an_invitation_is_sent_once(server, tenant, ann, tmp_path):
    ann.put(ann.book + "a.vcf", card("a", "server card")), ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:server event"))
    texts = lambda url: "".join(ann("GET", url + name).text for name in list(ann.find(url))[1:])
    client = Thunderbird(tmp_path, server, [Account(tenant.ann, ("imaps", TLS), ("submissions", TLS), MBOX)])
    try:
        client.start().set_up()
        origin = f"https://localhost:{server.address('https')[1]}"
        found = client.run("subscribe(...given)", origin, tenant.ann["address"], tenant.ann["password"])
        assert found == ["Contacts", "Collected recipients", "Directory", "Calendar"]
        mail.wait_for(lambda: client.run("synchronize()") == ["server card", "server event"], "the first synchronization")
        people = f"ORGANIZER:mailto:{tenant.ann['address']}", f"ATTENDEE;RSVP=TRUE:mailto:{tenant.bob['address']}"
        client.run("addContact(...given)", card("b", "client card"))
        client.run("addEvent(...given)", event("b", "SUMMARY:client event", *people))
        mail.wait_for(lambda: "client card" in texts(ann.book) and "client event" in texts(ann.calendar), "the uploads")
        ann("DELETE", ann.book + "a.vcf"), ann.put(ann.calendar + "a.ics", event("a", "SUMMARY:renamed"))
        mail.wait_for(lambda: client.run("synchronize()") == ["client card", "client event", "renamed"], "the server's changes")
        client.run("deleteEvent(...given)", "client event")
        mail.wait_for(lambda: len(received(server, tenant.bob)) >= 2, "the cancellation")
        assert [subject for subject, _ in received(server, tenant.bob)] == ["Invitation: client event", "Cancelled: client event"]
        assert client.smtp() == []
    finally:
        client.stop()
