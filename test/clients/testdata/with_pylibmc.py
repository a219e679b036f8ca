"""Usage: with_pylibmc.py HOST PORT [USER PASSWORD]"""
import os
import sys

import pylibmc

servers = ["%s:%s" % tuple(sys.argv[1:3])]
login = dict(zip(("username", "password"), sys.argv[3:]))


def refused(call):
    try:
        call()
    except pylibmc.Error:
        return True
    return False


for binary in [True] if login else [False, True]:
    c = pylibmc.Client(servers, binary=binary, **login)
    large = os.urandom(300_000)
    assert c.set("a", {"x": 1}, time=100) and c.get("a") == {"x": 1} and c.get("none") is None
    assert not c.add("a", 1) and c.replace("a", "b")
    assert c.append("a", "c") and c.prepend("a", "a")
    assert c.set_multi({"n": 10, "large": large}) == []
    assert c.get_multi(["a", "none", "large", "n"]) == {"a": "abc", "large": large, "n": 10}
    assert (c.incr("n", 5), c.decr("n", 3)) == (15, 12) and refused(lambda: c.incr("none"))
    assert c.touch("a", 100) and not c.touch("none", 100)
    assert refused(lambda: c.set("huge", os.urandom(2 << 20)))
    assert c.delete("a") and not c.delete("a")
    assert int(c.get_stats()[0][1]["limit_maxbytes"]) == 64 << 20
    assert c.flush_all() and c.get("n") is None

if login:
    assert refused(lambda: pylibmc.Client(servers, binary=True, username=login["username"], password="wrong").set("a", 1))
    assert refused(lambda: pylibmc.Client(servers, binary=True).set("a", 1))
    assert c.get("a") is None
print("passed")
