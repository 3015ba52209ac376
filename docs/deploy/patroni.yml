# Patroni on each of three database hosts: db1, db2 and db3. Replace THIS_HOST, the domain and the network, and install
# it as /etc/patroni/config.yml. See docs/operating/high-availability.md. `hundi-testnet cluster` runs this file.
scope: hundi
name: THIS_HOST

restapi:
  listen: 0.0.0.0:8008
  connect_address: THIS_HOST.bank.example:8008
  cafile: /etc/bank/tls/ca.pem
  certfile: /etc/bank/tls/host.pem
  keyfile: /etc/bank/tls/host.key
  # Health checks are open; switchovers and other changes need a client certificate.
  verify_client: optional

# This selects etcd's v2 API. Do not use `etcd3` with Debian 12's Patroni 3.0.2: a primary that returns from a partition
# can overwrite the new leader's key, which loses acknowledged payments.
etcd:
  hosts: db1.bank.example:2379,db2.bank.example:2379,db3.bank.example:2379
  protocol: https
  cacert: /etc/bank/tls/ca.pem
  cert: /etc/bank/tls/host.pem
  key: /etc/bank/tls/host.key

bootstrap:
  # Read only when the cluster is created. Change these later with `patronictl edit-config`.
  dcs:
    # A lost primary is replaced when its lease expires. 20 s is the shortest lease that current Patroni accepts.
    ttl: 20
    loop_wait: 1
    # A primary that cannot reach etcd for this long steps down. Keep loop_wait + 2 * retry_timeout <= ttl.
    retry_timeout: 6
    # Every commit waits for one standby, and only that standby can be promoted.
    synchronous_mode: true
    # With no standby left, stop taking payments instead of keeping a single copy.
    synchronous_mode_strict: true
    # If PostgreSQL crashes, fail over at once instead of waiting for crash recovery.
    primary_start_timeout: 0
    postgresql:
      # A former primary discards its unreplicated commits, none of which was acknowledged, and rejoins.
      use_pg_rewind: true
      parameters:
        synchronous_commit: "on"
        # Standbys also copy mistakes. For point-in-time recovery, add the settings of postgresql-archive.conf here.
        # Commits stall until a silent synchronous standby is dropped. The default is a minute.
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
        # After a failover, commits stall until the remaining standby reconnects. The default is 5 s.
        wal_retrieve_retry_interval: 500ms
        # pg_rewind needs the log back to the last checkpoint before the failover.
        wal_keep_size: 1GB
        # A standby that stays away must not fill the primary's disk.
        max_slot_wal_keep_size: 16GB
  initdb:
    - encoding: UTF8
    - data-checksums

# If Patroni hangs on the primary, the watchdog resets the host. Load `softdog` and let postgres write to /dev/watchdog.
watchdog:
  mode: automatic

postgresql:
  listen: 0.0.0.0:5432
  connect_address: THIS_HOST.bank.example:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/hundi
  pgpass: /var/lib/postgresql/patroni.pgpass
  use_unix_socket: true
  # Set PATRONI_SUPERUSER_PASSWORD and PATRONI_REPLICATION_PASSWORD in /etc/patroni_env.conf, with mode 600.
  authentication:
    superuser:
      username: postgres
      sslmode: verify-full
      sslrootcert: /etc/bank/tls/ca.pem
    replication:
      username: replicator
      sslmode: verify-full
      sslrootcert: /etc/bank/tls/ca.pem
  parameters:
    unix_socket_directories: /var/run/postgresql
    ssl: "on"
    ssl_cert_file: /etc/bank/tls/host.pem
    ssl_key_file: /etc/bank/tls/host.key
  pg_hba:
    - local all postgres scram-sha-256
    - local replication replicator scram-sha-256
    - hostssl hundi hundi 10.0.0.0/24 scram-sha-256
    - hostssl postgres postgres 10.0.0.0/24 scram-sha-256
    - hostssl replication replicator 10.0.0.0/24 scram-sha-256
    - hostssl replication replicator 127.0.0.1/32 scram-sha-256
