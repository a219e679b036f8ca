<?php
function check($what, $got, $want) {
    if ($got !== $want) {
        fwrite(STDERR, "$what: got " . substr(var_export($got, true), 0, 300) . "\n");
        exit(1);
    }
}
