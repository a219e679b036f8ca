<?php
$wgMemCachedServers = ['127.0.0.1:11212'];
$wgSessionCacheType = CACHE_MEMCACHED;
