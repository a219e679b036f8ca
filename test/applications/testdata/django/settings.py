CACHES["default"] = {
    "BACKEND": "django.core.cache.backends.memcached.PyMemcacheCache",
    "LOCATION": "127.0.0.1:11212",
}
SESSION_ENGINE = "django.contrib.sessions.backends.cache"
