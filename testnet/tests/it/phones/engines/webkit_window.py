#!/usr/bin/python3
"""A WebKit window for WebKitWebDriver with a profile on disk. Usage: webkit_window.py PROFILE_DIR|--private

MiniBrowser will not do: under automation it is always private, and a private WebKit has no file system.
"""
import sys

import gi

gi.require_versions({"Gtk": "3.0", "WebKit2": "4.1"})
from gi.repository import Gtk, WebKit2

profile = sys.argv[1]
if profile == "--private":
    context = WebKit2.WebContext.new_ephemeral()
else:
    data = WebKit2.WebsiteDataManager(base_data_directory=f"{profile}/data", base_cache_directory=f"{profile}/cache")
    context = WebKit2.WebContext.new_with_website_data_manager(data)
context.set_preferred_languages(["en-IN"])

settings = WebKit2.Settings(enable_media_stream=True, enable_mock_capture_devices=True)
features = WebKit2.Settings.get_all_features()
for feature in map(features.get, range(features.get_length())):
    # Safari has these, but the GTK port leaves them off.
    if feature.get_identifier() in ("StorageAPI", "FileSystem", "AccessHandle"):
        settings.set_feature_enabled(feature, True)


def open_window(_session):
    view = WebKit2.WebView(web_context=context, settings=settings, is_controlled_by_automation=True)
    window = Gtk.Window(default_width=360, default_height=640)
    view.connect("permission-request", lambda _view, request: request.allow() or True)
    view.connect("close", lambda _view: window.destroy())
    window.add(view)
    window.show_all()
    return view


def start(_context, session):
    info = WebKit2.ApplicationInfo()
    info.set_name("webkit-phone")
    info.set_version(WebKit2.get_major_version(), WebKit2.get_minor_version(), WebKit2.get_micro_version())
    session.set_application_info(info)
    session.connect("create-web-view", open_window)
    session.connect("will-close", lambda _session: Gtk.main_quit())


context.set_automation_allowed(True)
context.connect("automation-started", start)
Gtk.main()
