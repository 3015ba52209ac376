# A demo bank on one machine: two gateways sharing PostgreSQL. Run it from the repository root:
#   docker compose --file docs/deploy/compose.yml up --build --detach
# The first start creates the keys, network and database password. Separate volumes give each service only the secrets
# it needs. compose.phones.yml adds the web wallet. See "In containers" in docs/operating/running.md.
name: hundi

x-gateway: &gateway
  image: hundi-gateway
  build:
    context: ../..
    dockerfile: docs/deploy/Dockerfile
  environment:
    # TLS is off because traffic stays on this host. Enable it for a remote database.
    HUNDI_GATEWAY_STORE: postgres://hundi@postgres/hundi?sslmode=disable
    # Keys are in a file, which suits only a demo. Use an HSM in production (docs/operating/running.md).
    HUNDI_GATEWAY_PROFILE: demo
  # Gateways share the bank's files read-only and write to their own volumes. Each copies the certificates, because it
  # may need to remove one; a newer shared file replaces the copy.
  entrypoint:
    - sh
    - -euc
    - |
      ln -sfn /run/bank/keys keys
      ln -sfn /run/bank/genesis genesis
      if [ ! -e gateway.toml ] && [ -e /run/bank/gateway.toml ]; then ln -sfn /run/bank/gateway.toml gateway.toml; fi
      cp --update /run/bank/certificates certificates
      PGPASSWORD=$$(cat /run/password/postgres)
      export PGPASSWORD
      exec hundi-gateway "$$@"
    - hundi-gateway
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Creates the bank once. Afterwards, move the root key out of the `root` volume: no service needs it.
  init:
    <<: *gateway
    entrypoint:
      - sh
      - -euc
      - |
        umask 077
        if [ ! -s /run/password/postgres ]; then
          od -An -N16 -tx1 /dev/urandom | tr -d ' \n' >/run/password/postgres
        fi
        if [ -e /run/bank/genesis ]; then exit 0; fi
        if [ ! -e genesis ]; then hundi-gateway init "$$@"; fi
        mkdir -p /run/bank/keys
        cp keys/bank /run/bank/keys/
        cp certificates /run/bank/
        sed -n '/^limit_defaults/p' gateway.toml >/run/bank/gateway.toml
        touch /run/bank/new
        cp genesis /run/bank/genesis.new
        mv /run/bank/genesis.new /run/bank/genesis
      - init
    command:
      - --network=${HUNDI_NETWORK:-village}
      - --bank=${HUNDI_BANK:-1}
      - --name=${HUNDI_BANK_NAME:-Saraswati}
    volumes:
      - root:/var/lib/hundi-gateway
      - bank:/run/bank
      - password:/run/password

  postgres:
    image: postgres:17-bookworm
    environment:
      POSTGRES_USER: hundi
      POSTGRES_DB: hundi
      POSTGRES_PASSWORD_FILE: /run/password/postgres
    volumes:
      - books:/var/lib/postgresql/data
      - password:/run/password:ro
    healthcheck:
      # Check over TCP, because PostgreSQL already accepts socket connections while it initialises.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=hundi, --dbname=hundi]
      interval: 2s
      start_period: 10m
    stop_grace_period: 1m
    restart: unless-stopped
    depends_on:
      init: { condition: service_completed_successfully }

  migrate:
    <<: *gateway
    command: [migrate]
    volumes:
      - bank:/run/bank:ro
      - password:/run/password:ro
    depends_on:
      postgres: { condition: service_healthy }

  # Begins the books once. If they are lost later, the gateways refuse to start.
  books:
    <<: *gateway
    entrypoint:
      - sh
      - -euc
      - |
        [ -e /run/bank/new ] || exit 0
        ln -sf /run/bank/keys /run/bank/genesis . && cp /run/bank/certificates .
        PGPASSWORD=$$(cat /run/password/postgres) hundi-gateway init --books
        rm /run/bank/new
    volumes:
      - bank:/run/bank
      - password:/run/password:ro
    depends_on:
      migrate: { condition: service_completed_successfully }

  gateway-a: &running
    <<: *gateway
    command: [run]
    # Publish the first port (mesh) where other nodes can reach it. The second is for monitoring.
    ports: ["127.0.0.1:4001:4001", "127.0.0.1:8081:8081"]
    volumes:
      - gateway-a:/var/lib/hundi-gateway
      - bank:/run/bank:ro
      - password:/run/password:ro
    # Must exceed 1.25 times drain_s, which includes the last writes to disk.
    stop_grace_period: 45s
    restart: unless-stopped
    depends_on:
      books: { condition: service_completed_successfully }

  gateway-b:
    <<: *running
    ports: ["127.0.0.1:4002:4001", "127.0.0.1:8082:8081"]
    volumes:
      - gateway-b:/var/lib/hundi-gateway
      - bank:/run/bank:ro
      - password:/run/password:ro

volumes:
  root:
  bank:
  password:
  books:
  gateway-a:
  gateway-b:
