<?php
require __DIR__ . '/installed/LocalSettings.php';
$wgPingback = false;
$wgCacheDirectory = __DIR__ . '/cache';
require __DIR__ . '/LocalSettings.php';
