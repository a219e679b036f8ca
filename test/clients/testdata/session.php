<?php
// Usage: php session.php HOST PORT [USER PASSWORD]
require __DIR__ . '/check.php';
[, $host, $port] = $argv;
ini_set('session.save_handler', 'memcached');
ini_set('session.save_path', "$host:$port");
if ($argc > 3) {
    ini_set('memcached.sess_sasl_username', $argv[3]);
    ini_set('memcached.sess_sasl_password', $argv[4]);
}
ob_start(); // a session cannot start after output

function start() {
    session_id('abc123');
    return session_start();
}

if (getenv('SECOND_REQUEST')) {
    echo @start() ? $_SESSION['visits'] : 'locked';
    exit;
}

function second_request() {
    global $argv;
    return shell_exec('SECOND_REQUEST=1 ' . implode(' ', array_map('escapeshellarg', [PHP_BINARY, ...$argv])));
}

check('start', start(), true);
$_SESSION = ['visits' => 1, 'cart' => random_bytes(50000)];
$saved = $_SESSION;
check('a concurrent request', second_request(), 'locked');
check('write', session_write_close(), true);
check('a later request', second_request(), '1');

$_SESSION = [];
start();
check('read', $_SESSION, $saved);
check('close without changes', session_write_close(), true);

start();
check('new ID', session_regenerate_id(true), true);
session_write_close();
start();
check('the old ID', $_SESSION, []);
check('destroy', session_destroy(), true);
echo "passed\n";
