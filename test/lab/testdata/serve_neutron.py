"""Serves Neutron's API alone, with SQLite and without authentication: serve_neutron.py DIRECTORY ADDRESS PORT"""
import signal
import sys

import eventlet

eventlet.monkey_patch()

import eventlet.wsgi
import sqlalchemy
from neutron.common import config
from neutron.db.migration.models import head

directory, address, port = sys.argv[1:]
database = f"sqlite:///{directory}/neutron.db"

with open(f"{directory}/paste.ini", "w") as f:
    f.write("""
[composite:neutron]
use = egg:Paste#urlmap
/ = versions
/v2.0 = api
[pipeline:api]
pipeline = project extensions v2
[filter:project]
paste.filter_factory = neutron.auth:NoauthFakeProjectId.factory
[filter:extensions]
paste.filter_factory = neutron.api.extensions:plugin_aware_extension_middleware_factory
[app:v2]
paste.app_factory = neutron.api.v2.router:APIRouter.factory
[app:versions]
paste.app_factory = neutron.pecan_wsgi.app:versions_factory
""")
with open(f"{directory}/neutron.conf", "w") as f:
    f.write(f"""
[DEFAULT]
auth_strategy = noauth
transport_url = fake://
core_plugin = ml2
service_plugins = router
api_paste_config = {directory}/paste.ini
state_path = {directory}
notify_nova_on_port_status_changes = false
notify_nova_on_port_data_changes = false
[database]
connection = {database}
sqlite_synchronous = false
[oslo_concurrency]
lock_path = {directory}
""")

config.register_common_config_options()
config.init(["--config-file", f"{directory}/neutron.conf"])
config.setup_logging()
config.set_config_defaults()
head.get_metadata().create_all(sqlalchemy.create_engine(database))
app = config.load_paste_app("neutron")
signal.signal(signal.SIGTERM, signal.SIG_DFL)  # the plugins' handler does not exit
eventlet.wsgi.server(eventlet.listen((address, int(port))), app)
