<?php
// Usage: php api.php HOST PORT
require __DIR__ . '/check.php';
[, $host, $port] = $argv;

foreach (['text', 'binary'] as $protocol) {
    $m = new Memcached();
    if ($protocol === 'binary') {
        $m->setOption(Memcached::OPT_BINARY_PROTOCOL, true);
    }
    $m->addServer($host, (int)$port);

    check("$protocol set", $m->set('a', ['x' => 1], 100), true);
    check("$protocol get", $m->get('a'), ['x' => 1]);
    check("$protocol miss", [$m->get('none'), $m->getResultCode()], [false, Memcached::RES_NOTFOUND]);
    check("$protocol add", $m->add('a', 1), false);
    check("$protocol replace", [$m->replace('none', 1), $m->replace('a', 'b')], [false, true]);
    $token = $m->get('a', null, Memcached::GET_EXTENDED)['cas'];
    check("$protocol cas", [$m->cas($token, 'a', 'c'), $m->cas($token, 'a', 'd'), $m->getResultCode()], [true, false, Memcached::RES_DATA_EXISTS]);
    check("$protocol setMulti", $m->setMulti(['n' => 10, 'large' => $large = random_bytes(300000)]), true);
    check("$protocol getMulti", $m->getMulti(['a', 'none', 'large', 'n']), ['a' => 'c', 'large' => $large, 'n' => 10]);
    check("$protocol counters", [$m->increment('n', 5), $m->decrement('n', 20), $m->increment('none')], [15, 0, false]);
    if ($protocol === 'binary') {
        check('initial value', [$m->increment('new', 1, 40, 100), $m->increment('new', 2, 40, 100)], [40, 42]);
    }
    check("$protocol touch", [$m->touch('a', 100), $m->touch('none', 100)], [true, false]);
    check("$protocol too large", [$m->set('huge', random_bytes(2 << 20)), $m->getResultCode()], [false, Memcached::RES_E2BIG]);
    check("$protocol delete", [$m->delete('a'), $m->delete('a')], [true, false]);
    check("$protocol version", substr($m->getVersion()["$host:$port"], 0, 4), '1.6.');
    check("$protocol stats", $m->getStats()["$host:$port"]['limit_maxbytes'], 64 << 20);
    check("$protocol flush", [$m->flush(), $m->get('n')], [true, false]);
}
echo "passed\n";
