scope: test
name: "{node}"

restapi:
  listen: "127.0.1.{number}:8008"
  connect_address: "127.0.1.{number}:8008"

etcd3:
  host: "127.0.1.{number}:2379"

bootstrap:
  dcs:
    ttl: 20
    loop_wait: 4
    retry_timeout: 4
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 40
  initdb:
    - wal-segsize: "1"
    - auth: trust
  pg_hba:
    - host all all 127.0.0.0/8 trust
    - host replication all 127.0.0.0/8 trust

postgresql:
  listen: "127.0.0.1:{port}"
  connect_address: "127.0.0.1:{port}"
  data_dir: /node/data
  custom_conf: /node/postgresql.conf
  authentication:
    superuser: { username: server }
    replication: { username: standby }
