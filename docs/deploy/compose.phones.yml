# Adds the web wallet to the gateways in compose.yml. Build it with `hundi-testnet page`; set HUNDI_PAGE to an absolute
# path to mount another folder. See "In containers" in docs/operating/running.md.
x-phones: &phones
  environment:
    # The host publishes this port on loopback only, for the TLS proxy.
    HUNDI_GATEWAY_PUBLIC: 0.0.0.0:8090
    HUNDI_GATEWAY_PUBLIC_URL: ${HUNDI_PEOPLE_URL:?the address that phones open, as in https://pay.example.org}
    HUNDI_GATEWAY_PUBLIC_PAGE: /usr/share/hundi-gateway/page
  volumes:
    - ${HUNDI_PAGE:-../../target/debug/page}:/usr/share/hundi-gateway/page:ro

services:
  gateway-a:
    <<: *phones
    ports: ["127.0.0.1:8090:8090"]

  gateway-b:
    <<: *phones
    ports: ["127.0.0.1:8092:8090"]
