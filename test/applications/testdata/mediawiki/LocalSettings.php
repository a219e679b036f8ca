<?php
$wgMemCachedServers = ['127.0.0.1:11212'];
$wgMemCachedTimeout = 5000000; // A busy machine can exceed the default of half a second.
$wgSessionCacheType = CACHE_MEMCACHED;
