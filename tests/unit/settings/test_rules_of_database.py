"""Checks of the database and its accounts: what it refuses, under which key, what it offers instead."""

from tests.unit.settings.config import MISSING, Refused, each_refused

UUID = "2d8a2a8e-7d0f-4b9a-9b62-0d0a1c8d6f10"

REFUSED: Refused = [
    # database
    ("unknown flavor", {"database.flavor": "percona"}, "database.flavor", "percona-xtradb-cluster"),
    ("unknown mode", {"database.mode": "single"}, "database.mode", "ordered or homogeneous"),
    ("image reference", {"database.image": "MariaDB 10"}, "database.image", "mariadb:11.8"),
    ("old image", {"database.image": "mariadb:10.5"}, "database.image", "10.6 or newer"),
    ("no Galera", {"database.image": "mariadb:12.3.0"}, "database.image", "does not include Galera"),
    ("not root's", {"database.image": "mariadb:11.8-ubi9"}, "database.image", "use the image without -ubi"),
    ("no Galera either", {"database.image": "mariadb:12.3.1-noble"}, "database.image", "a newer 12.3 image"),
    ("old image of a mirror", {"database.image": "reg:5000/library/mariadb:5.5"}, "database.image", "10.6"),
    ("members beyond servers", {"database.members": 4}, "database.members", "3 or less"),
    ("no members", {"database.members": 0}, "database.members", "from 1 to 100"),
    ("cluster name", {"database.clusterName": "My Cluster"}, "database.clusterName", "32 at most"),
    ("cluster name too long", {"database.clusterName": "a" * 33}, "database.clusterName", "32 at most"),
    ("Galera's port", {"database.port": 4567}, "database.port", "group communication"),
    ("health port", {"database.port": 9200}, "database.port", "health"),
    ("privileged port", {"database.port": 22}, "database.port", "from 1024 to 65535"),
    ("owned option", {"database.myCnf": "[mysqld]\nwsrep-on=OFF"}, "database.myCnf", "line 2 sets wsrep-on"),
    ("not a group", {"database.myCnf": "max_allowed_packet=1M"}, "database.myCnf", "line 1 comes before"),
    ("no scripts", {"database.initScripts": "missing"}, "database.initScripts", "must be a directory"),
    ("SST", {"database.sstMethod": "rsync"}, "database.sstMethod", "mariabackup"),
    ("SST of the other flavor", {"database.sstMethod": "xtrabackup-v2"}, "database.sstMethod", "mariabackup"),
    (
        "image of the other flavor",
        {"database.image": "percona/percona-xtradb-cluster:8.0"},
        "database.image",
        "set database.flavor to percona-xtradb-cluster",
    ),
    (
        "TLS between members alone",
        {"database.tls": {"clients": "none", "members": "optional"}},
        "database.tls.members",
        "needs database.tls.clients",
    ),
    (
        "a certificate without its key",
        {"database.tls": {"clients": "optional", "certificate": "c"}},
        "database.tls.key",
        "is required",
    ),
    (
        "no certificate",
        {"database.tls": {"clients": "optional", "certificate": "c", "key": "k"}},
        "database.tls.certificate",
        "not a certificate in PEM",
    ),
    (
        "TLS of the other flavor",
        {"database.flavor": "percona-xtradb-cluster", "database.tls": {"clients": "optional"}},
        "database.tls.clients",
        "is not supported with database.flavor",
    ),
    (
        "TLS for all clients in the server's own words",
        {"database.myCnf": "[mysqld]\nrequire_secure_transport = ON"},
        "database.myCnf",
        "use database.tls.clients: required",
    ),
    (
        "a certificate of the user's beside ours",
        {"database.tls": {"clients": "optional"}, "database.myCnf": "[mysqld]\nssl_cert = /a.pem"},
        "database.myCnf",
        "line 2 sets ssl_cert",
    ),
    (
        "copies in clear text beside TLS between members",
        {
            "database.tls": {"clients": "optional", "members": "required"},
            "database.myCnf": "[mysqld]\nloose-ssl-mode = DISABLED",
        },
        "database.myCnf",
        "line 2 sets loose-ssl-mode, which is not allowed: database.tls.members encrypts SST",
    ),
    (
        "absent stranger",
        {"database.absent": ["galera-9"]},
        "database.absent[0]",
        "galera-1, galera-2, galera-3",
    ),
    (
        "absent twice",
        {"database.absent": ["galera-3", "galera-3"]},
        "database.absent[1]",
        "is named twice",
    ),
    (
        "all absent",
        {"database.absent": ["galera-1", "galera-2", "galera-3"]},
        "database.absent",
        "none is left",
    ),
    (
        "root password in Word's quotes",
        {"database.rootPassword": "“geheim”"},
        "database.rootPassword",
        "typographic quotes",
    ),
    ("root password empty", {"database.rootPassword": ""}, "database.rootPassword", "must not be empty"),
    ("root password of lines", {"database.rootPassword": "geheim\nx"}, "database.rootPassword", "one line"),
    ("gcache beyond the disk", {"database.gcacheMb": 20000}, "database.gcacheMb", "12800 or less"),
    (
        "gcache in the provider's options",
        {"database.myCnf": "[mysqld]\nwsrep_provider_options = gcache.size=1G\n"},
        "database.myCnf",
        "database.gcacheMb",
    ),
    # accounts
    ("database without a name", {"database.databases[0]": {}}, "database.databases[0].name", "is required"),
    ("database name", {"database.databases[0].name": "a b"}, "database.databases[0].name", "64 at most"),
    (
        "system database",
        {"database.databases[0].name": "MySQL"},
        "database.databases[0].name",
        "is a system database",
    ),
    ("same database", {"database.databases[1].name": "Shop"}, "database.databases[1].name", "twice"),
    ("charset", {"database.databases[0].charset": "utf8m4"}, "database.databases[0].charset", "utf8mb4?"),
    (
        "collation of another charset",
        {"database.databases[1].collation": "utf8mb4_bin"},
        "database.databases[1].collation",
        "latin1_swedish_ci",
    ),
    ("root as user", {"database.users[0].name": "root"}, "database.users[0].name", "galera-swarm"),
    (
        "monitor as user",
        {"database.users[0].name": "galera_swarm_monitor"},
        "database.users[0].name",
        "is reserved",
    ),
    ("user name", {"database.users[0].name": "o'neil"}, "database.users[0].name", "80 at most"),
    ("user host", {"database.users[0].host": "a b"}, "database.users[0].host", "pattern"),
    (
        "same user",
        {"database.users[1].name": "shop", "database.users[1].host": "%"},
        "database.users[1].name",
        "twice for host %",
    ),
    (
        "grant on nothing",
        {"database.users[0].grants[0].on": MISSING},
        "database.users[0].grants[0].on",
        "required",
    ),
    (
        "grant on a database",
        {"database.users[0].grants[0].on": "shop"},
        "database.users[0].grants[0].on",
        "shop.*",
    ),
    (
        "the whole server without privileges",
        {"database.users[0].grants[0]": {"on": "*.*"}},
        "database.users[0].grants[0].privileges",
        "write [ALL]",
    ),
    (
        "grant of nothing",
        {"database.users[0].grants[0].privileges": []},
        "database.users[0].grants[0].privileges",
        "at least 1 item",
    ),
    (
        "unknown privilege",
        {"database.users[0].grants[0].privileges": ["SELCT"]},
        "database.users[0].grants[0].privileges[0]",
        "did you mean SELECT?",
    ),
    (
        "server's privilege on a database",
        {"database.users[0].grants[0].privileges": ["SUPER"]},
        "database.users[0].grants[0].privileges[0]",
        "grant it on *.*",
    ),
    (
        "database's privilege on a table",
        {"database.users[1].grants[0].privileges": ["EVENT"]},
        "database.users[1].grants[0].privileges[0]",
        "grant it on blog.*",
    ),
    (
        "all and more",
        {"database.users[0].grants[0].privileges": ["ALL", "SELECT"]},
        "database.users[0].grants[0].privileges[0]",
        "cannot be combined",
    ),
    (
        "grant option",
        {"database.users[0].grants[0].privileges": ["grant option"]},
        "database.users[0].grants[0].privileges[0]",
        "grantOption: true",
    ),
    (
        "same privilege",
        {"database.users[0].grants[0].privileges": ["select", "SELECT"]},
        "database.users[0].grants[0].privileges[1]",
        "is named twice",
    ),
    (
        "same object",
        {"database.users[0].grants[1]": {"on": "shop.*", "privileges": ["SELECT"]}},
        "database.users[0].grants[1].on",
        "one list",
    ),
]


test_a_mistake_is_refused_under_its_key_with_what_is_allowed = each_refused(REFUSED)
