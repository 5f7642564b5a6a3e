"""Publishes, moves and deletes pages. It runs in Django's shell."""

from django.contrib.auth.models import Group, User
from home.models import HomePage
from wagtail.contrib.redirects.models import Redirect

user = User.objects.create_superuser("admin", "admin@site.invalid", "password")
user.groups.set(Group.objects.all())

home = HomePage.objects.first()
for i in range(15):
    page = home.add_child(instance=HomePage(title=f"Page {i} 日本語 Ünï", slug=f"p{i}"))
    page.save_revision(user=user, log_action=True).publish()
    Redirect.add_redirect(f"/old{i}", page)

HomePage.objects.get(slug="p1").move(HomePage.objects.get(slug="p2"), "last-child")
for slug in ("p3", "p4"):
    HomePage.objects.get(slug=slug).delete(user=user)
