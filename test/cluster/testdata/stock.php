<?php
// Usage: php stock.php HOST PORT TIMEOUT VARIANT
// See stock.py. Variant 1 is the binary protocol.
function connect($host, $port, $timeout, $variant) {
    $client = new Memcached();
    $client->setOption(Memcached::OPT_BINARY_PROTOCOL, $variant == 1);
    if ($timeout > 0) {
        $client->setOption(Memcached::OPT_POLL_TIMEOUT, $timeout * 1000);
    }
    $client->addServer($host, (int)$port);
    return $client;
}

$client = connect(...array_slice($argv, 1));
echo "started\n";
while ($line = fgets(STDIN)) {
    [$verb, $key, $number] = explode(" ", trim($line));
    $result = match ($verb) {
        "set" => $client->set($key, (int)$number),
        "get" => $client->get($key),
        "incr" => $client->increment($key, (int)$number),
    };
    if (!in_array($client->getResultCode(), [Memcached::RES_SUCCESS, Memcached::RES_NOTFOUND])) {
        $result = "error " . strtr($client->getResultMessage(), "\r\n", "  ");
        $client = connect(...array_slice($argv, 1));
    }
    echo $result, "\n";
}
