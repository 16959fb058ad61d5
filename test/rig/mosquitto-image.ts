/**
 * Debian's Mosquitto as a container image with the layout of the official one: the configuration is
 * `/mosquitto/config/mosquitto.conf`, and `/mosquitto/data` is a `VOLUME`. By default it accepts
 * anonymous clients on port 1883 and saves retained messages.
 */
import { buildImage, type CachedImage } from './debian-image.ts';

export const MOSQUITTO_DATA = '/mosquitto/data';

const ENTRYPOINT = `#!/bin/sh
set -e
[ "$(id -u)" != 0 ] || chown -R mosquitto:mosquitto ${MOSQUITTO_DATA}
exec "$@"
`;

const CONFIG = `listener 1883
allow_anonymous true
persistence true
persistence_location ${MOSQUITTO_DATA}/
connection_messages false
`;

export function buildMosquittoImage(): Promise<CachedImage> {
  return buildImage({
    name: 'localhost/mosquitto:test',
    programs: ['/usr/sbin/mosquitto'],
    copies: [],
    files: { '/docker-entrypoint.sh': ENTRYPOINT, '/mosquitto/config/mosquitto.conf': CONFIG },
    user: { name: 'mosquitto', id: 1883, owns: [MOSQUITTO_DATA] },
    config: {
      Env: ['PATH=/usr/sbin:/bin'],
      Entrypoint: ['/docker-entrypoint.sh'],
      Cmd: ['mosquitto', '-c', '/mosquitto/config/mosquitto.conf'],
      Volumes: { [MOSQUITTO_DATA]: {} },
      ExposedPorts: { '1883/tcp': {} },
    },
  });
}
