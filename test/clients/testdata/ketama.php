<?php
// Usage: ketama.php hash COUNT HOST,PORT,WEIGHT...
// Prints the index of each key's server, without connecting.
$client = new Memcached();
$client->setOption(Memcached::OPT_LIBKETAMA_COMPATIBLE, true);
foreach (array_slice($argv, 3) as $i => $server) {
    [$host, $port, $weight] = explode(',', $server);
    $client->addServers([[$host, (int) $port, (int) $weight]]); // addServer gives a Unix socket the port 11211
    $index["$host,$port"] = $i;
}
for ($i = 0; $i < $argv[2]; $i++) {
    $server = $client->getServerByKey("key:$i");
    echo $index["$server[host],$server[port]"], "\n";
}
