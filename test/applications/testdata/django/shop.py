import runpy
import time

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

base = {
    "SECRET_KEY": "test",
    "ALLOWED_HOSTS": ["127.0.0.1"],
    "ROOT_URLCONF": "shop",
    "MIDDLEWARE": ["django.contrib.sessions.middleware.SessionMiddleware"],
    "CACHES": {"default": {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}},
    "LOGGING": {
        "version": 1,
        "handlers": {"stderr": {"class": "logging.StreamHandler"}},
        "loggers": {"django": {"handlers": ["stderr"]}},
    },
}
names = runpy.run_path("settings.py", base)
settings.configure(**{name: value for name, value in names.items() if name.isupper()})


def page(request):
    session = request.session
    if request.GET["do"] == "login":
        session.update({"user": "Ann", "items": 0})
    user = session.get("user")
    time.sleep(0.05)
    if request.GET["do"] == "add" and user:
        session["items"] += 1
    return HttpResponse(f"{user or 'nobody'} {session.get('items', 0)}")


urlpatterns = [path("", page)]
application = get_wsgi_application()
