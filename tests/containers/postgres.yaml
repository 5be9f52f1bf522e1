services:
  db:
    image: postgres
    command: postgres -c listen_addresses=*
    environment: [POSTGRES_PASSWORD=example]
    ports: ["5432:5432"]
    volumes: ["./schema.sql:/initdb.d/schema.sql:ro"]
