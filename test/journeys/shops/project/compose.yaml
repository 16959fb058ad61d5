# A shop, as its developers run it with Docker Compose. It knows nothing about Tendril.
name: shop

services:
  db:
    image: localhost/postgres:test
    command: postgres -c ${DB_SETTING:-shared_buffers}=16MB
    environment:
      POSTGRES_HOST_AUTH_METHOD: trust
      RELEASE: ${DB_RELEASE}
      BROKEN: ${DB_BROKEN:-}
    volumes:
      - ${DB_DATA}
      - ./sales.sql:/docker-entrypoint-initdb.d/sales.sql:ro
      - ./db-${DB_RELEASE}:/release:ro
    networks: [books]
    restart: unless-stopped

  mqtt:
    image: localhost/mosquitto:test
    command: mosquitto -c ${MQTT_CONFIG:-/mosquitto/config/mosquitto.conf}
    environment:
      RELEASE: ${MQTT_RELEASE}
      BROKEN: ${MQTT_BROKEN:-}
    volumes:
      - ${MQTT_DATA}
      - ./mqtt-${MQTT_RELEASE}:/release:ro
    restart: unless-stopped

  till:
    image: ${TILL_IMAGE:-localhost/python:test}
    command: /usr/bin/python3 release/till.py
    stop_signal: SIGINT
    depends_on: [db, mqtt]
    environment:
      SHOP: ${SHOP:?}
      VAT: ${VAT:?}
      PAYMENT_KEY: ${PAYMENT_KEY:?}
      PORT: 8080
      EVIDENCE: /evidence
      RELEASE: ${TILL_RELEASE}
      BROKEN: ${TILL_BROKEN:-}
    volumes:
      - ${EVIDENCE}:/evidence
      - ./till-${TILL_RELEASE}:/release:ro
    networks: [default, books]
    restart: unless-stopped

networks:
  books:
    internal: true

volumes:
  data:
