"""Usage: with_pymemcache.py HOST PORT [CA_FILE [USER PASSWORD]]"""
import os
import ssl
import sys

from pymemcache.client.base import Client
from pymemcache.exceptions import MemcacheError

server = (sys.argv[1], int(sys.argv[2]))
login = " ".join(sys.argv[4:])


def raises(error, call):
    try:
        call()
    except error:
        return True
    return False


def connect():
    tls = ssl.create_default_context(cafile=sys.argv[3]) if len(sys.argv) > 3 else None
    return Client(server, tls_context=tls)


c = connect()
if login:
    assert raises(MemcacheError, lambda: connect().get("a"))
    assert raises(MemcacheError, lambda: connect().set("auth", login + "x", noreply=False))
    assert c.set("auth", login, noreply=False)  # memcached's ASCII login

large = os.urandom(300_000)
c.set_many({"a": "b", "n": 10, "large": large})
assert c.get_many(["a", "none", "large", "auth"]) == {"a": b"b", "large": large}
_, token = c.gets("a")
assert c.cas("a", "c", token) and not c.cas("a", "d", token)
assert c.incr("n", 5) == 15
c.delete("a")
assert c.get("a") is None
assert c.stats()[b"limit_maxbytes"] == 64 << 20

if len(sys.argv) > 3:
    untrusting = Client(server, tls_context=ssl.create_default_context())
    assert raises(ssl.SSLCertVerificationError, lambda: untrusting.get("a"))
print("passed")
