<?php
// Usage: php stock.php HOST PORT TIMEOUT VARIANT
// See stock.py. Variant 1 is the binary protocol. The line "session ID 0" starts a session.
function connect($host, $port, $timeout, $variant) {
    $client = new Memcached();
    $client->setOption(Memcached::OPT_BINARY_PROTOCOL, $variant == 1);
    if ($timeout > 0) {
        $client->setOption(Memcached::OPT_POLL_TIMEOUT, $timeout * 1000);
    }
    $client->addServer($host, (int)$port);
    return $client;
}

// Without locking, the read alone decides whether the session starts.
function startSession($id, $host, $port, $timeout, $variant) {
    ini_set("session.save_handler", "memcached");
    ini_set("session.save_path", "$host:$port");
    ini_set("memcached.sess_binary_protocol", $variant);
    ini_set("memcached.sess_prefix", "");
    ini_set("memcached.sess_locking", "0");
    session_id($id);
    return @session_start(["read_and_close" => true]) ? "started" : "error: no session";
}

// After an echo, PHP would refuse to start any session.
function say($line) {
    fwrite(STDOUT, "$line\n");
}

$client = connect(...array_slice($argv, 1));
say("started");
while ($line = fgets(STDIN)) {
    [$verb, $key, $number] = explode(" ", trim($line));
    if ($verb == "connect") {
        $argv[2] = $number;
        $client = connect(...array_slice($argv, 1));
    }
    $result = match ($verb) {
        "connect" => true,
        "session" => startSession($key, ...array_slice($argv, 1)),
        "getmany" => count($client->getMulti(explode(",", $key)) ?: []),
        "setmany" => @$client->setMulti(array_fill_keys(explode(",", $key), (int)$number)),
        "set" => $client->set($key, (int)$number),
        "get" => $client->get($key),
        "incr" => $client->increment($key, (int)$number),
    };
    if (!in_array($client->getResultCode(), [Memcached::RES_SUCCESS, Memcached::RES_NOTFOUND])) {
        $result = "error " . strtr($client->getResultMessage(), "\r\n", "  ");
        $client = connect(...array_slice($argv, 1));
    }
    say($result);
}
