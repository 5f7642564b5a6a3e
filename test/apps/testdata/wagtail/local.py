"""Overrides the settings of Wagtail's project template."""

import os

import pymysql

pymysql.install_as_MySQLdb()

DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.mysql",
        **{key: os.environ["DB_" + key] for key in ("HOST", "PORT", "USER", "PASSWORD", "NAME")},
    }
}
EMAIL_BACKEND = "django.core.mail.backends.dummy.EmailBackend"
WAGTAIL_ENABLE_UPDATE_CHECK = False
