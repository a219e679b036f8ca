"""Usage: ketama.py hash|get COUNT HOST,PORT,WEIGHT...

hash prints the index of each key's server, without connecting. get prints each key's value.
"""
import sys

import pylibmc

mode, count, *servers = sys.argv[1:]
specs = []
for server in servers:
    host, port, weight = server.split(",")
    if host.startswith("/"):
        specs.append(host)
    else:
        specs.append(f"[{host}]:{port}:{weight}" if ":" in host else f"{host}:{port}:{weight}")
client = pylibmc.Client(specs, behaviors={"ketama_weighted": True})
keys = [f"key:{i}" for i in range(int(count))]
if mode == "hash":
    print(*map(client.hash, keys))
else:
    values = client.get_multi(keys)
    print(*(values.get(key, b"missing").decode() for key in keys))
