"""Usage: stock.py pylibmc|pymemcache HOST PORT TIMEOUT VARIANT

Prints the result of one call for each input line "set|get|incr KEY NUMBER", "setmany|getmany KEY,KEY NUMBER"
or "connect - PORT". Variant 1 is pylibmc's binary protocol, or pymemcache waiting for the reply to a set.
A TIMEOUT of 0 is the library's default.
"""
import sys

library, host, port, timeout, variant = sys.argv[1:3] + [int(arg) for arg in sys.argv[3:]]


def connect():
    if library == "pylibmc":
        import pylibmc

        behaviors = {"_poll_timeout": timeout * 1000} if timeout else {}
        return pylibmc.Client(["%s:%d" % (host, port)], binary=variant == 1, behaviors=behaviors)
    from pymemcache.client.base import Client

    return Client((host, port), timeout=timeout or None, default_noreply=variant == 0)


client = connect()
print("started", flush=True)
for line in sys.stdin:
    verb, key, number = line.split()
    try:
        if verb == "connect":
            port = int(number)
            client, result = connect(), True
        elif verb == "get":
            result = client.get(key)
        elif verb == "getmany":
            result = len(client.get_multi(key.split(",")))
        elif verb == "setmany":
            result = not client.set_multi(dict.fromkeys(key.split(","), int(number)))
        else:
            result = getattr(client, verb)(key, int(number))
        if result is False:
            raise RuntimeError("the call returned False")
        print(result.decode() if isinstance(result, bytes) else result, flush=True)
    except Exception as e:
        client = connect()  # a library may avoid a failed server for a long time
        print("error", repr(e), flush=True)
