/**
 * Debian's Postgres as a container image that behaves like the official one: its data directory is
 * a `VOLUME`, the entrypoint starts as root and runs `initdb` if that directory is empty, and
 * SIGINT stops the server.
 *
 *     const image = await loadImage(engine, await buildPostgresImage());
 *     await engine.docker('exec', container, 'psql', '-U', 'postgres', '-Atc', 'select 1');
 *
 * A new database needs `POSTGRES_PASSWORD` or `POSTGRES_HOST_AUTH_METHOD=trust`, and runs the files
 * `/docker-entrypoint-initdb.d/*.sql`. The image also has `psql`, `pg_dump`, `pg_isready` and
 * busybox.
 */
import { readdirSync } from 'node:fs';
import { buildImage, type CachedImage } from './debian-image.ts';

export const POSTGRES_DATA = '/var/lib/postgresql/data';

const ENTRYPOINT = `#!/bin/sh
set -e
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  mkdir -p "$PGDATA"
  chown -R postgres:postgres "$PGDATA"
  exec /usr/bin/setpriv --reuid postgres --regid postgres --clear-groups "$0" "$@"
fi
chmod 700 "$PGDATA" || true
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  if [ -z "$POSTGRES_PASSWORD" ] && [ "$POSTGRES_HOST_AUTH_METHOD" != trust ]; then
    echo 'A new database needs POSTGRES_PASSWORD or POSTGRES_HOST_AUTH_METHOD=trust.' >&2
    exit 1
  fi
  echo "\${POSTGRES_PASSWORD:-unused}" >/tmp/password
  initdb --username postgres --pwfile /tmp/password --auth trust --no-locale --encoding UTF8 \\
    --no-sync --no-instructions
  rm /tmp/password
  echo "host all all all \${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
  for file in /docker-entrypoint-initdb.d/*.sql; do
    [ ! -f "$file" ] || postgres --single -j -c exit_on_error=on postgres <"$file"
  done
  sync -f "$PGDATA"
fi
exec "$@"
`;

export function findPostgresHome(): string {
  return `/usr/lib/postgresql/${Math.max(...readdirSync('/usr/lib/postgresql').map(Number))}`;
}

export function buildPostgresImage(): Promise<CachedImage> {
  const home = findPostgresHome();
  const share = home.replace('/lib/', '/share/');
  return buildImage({
    name: 'localhost/postgres:test',
    programs: [
      ...['postgres', 'initdb', 'psql', 'pg_dump', 'pg_isready'].map(
        (name) => `${home}/bin/${name}`,
      ),
      // initdb loads these two.
      ...['plpgsql.so', 'dict_snowball.so'].map((name) => `${home}/lib/${name}`),
      '/usr/bin/setpriv',
    ],
    copies: [share, '/usr/share/zoneinfo/UTC'],
    files: { '/usr/local/bin/docker-entrypoint.sh': ENTRYPOINT },
    user: { name: 'postgres', id: 999, owns: [POSTGRES_DATA, '/var/run/postgresql'] },
    config: {
      Env: [`PATH=/usr/local/bin:${home}/bin:/usr/bin:/bin`, `PGDATA=${POSTGRES_DATA}`, 'TZ=UTC'],
      Entrypoint: ['docker-entrypoint.sh'],
      Cmd: ['postgres'],
      Volumes: { [POSTGRES_DATA]: {} },
      ExposedPorts: { '5432/tcp': {} },
      StopSignal: 'SIGINT',
    },
  });
}
