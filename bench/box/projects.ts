/** The Compose projects of the `box` benchmark, and their images. Both boxes get the same files. */
import { buildImage, type CachedImage } from '../../test/rig/debian-image.ts';
import {
  buildPostgresImage,
  findPostgresHome,
  POSTGRES_DATA,
} from '../../test/rig/postgres-image.ts';

export const APP_IMAGE = 'localhost/app:bench';
export const SHOP_PORT = 8080;

export interface BoxProject {
  readonly name: string;
  readonly services: Readonly<Record<string, object>>;
  readonly volumes?: Readonly<Record<string, object>>;
}

const query = (sql: string) => `psql -h db -U postgres -qAtc "${sql}"`;
const respond = (sql: string) => `#!/bin/sh\n${query(sql)} >&2 && printf '\\r\\nok'\n`;

/** The second image has busybox, `psql`, and the programs of the shop. */
export async function buildImages(): Promise<readonly CachedImage[]> {
  const bin = `${findPostgresHome()}/bin`;
  const app = await buildImage({
    name: APP_IMAGE,
    programs: [`${bin}/psql`],
    copies: [],
    files: {
      '/app/migrate': `#!/bin/sh
${query('create table if not exists sales (id serial); alter table sales add c$RELEASE int')}\n`,
      '/app/serve': `#!/bin/sh\ntrap 'exit 0' TERM\nhttpd -f -p ${SHOP_PORT} -h /app/www & wait\n`,
      '/app/www/cgi-bin/health': respond('select 1'),
      '/app/www/cgi-bin/sell': respond('insert into sales default values'),
    },
    user: { name: 'app', id: 1000, owns: ['/home/app'] },
    config: { Env: [`PATH=${bin}:/bin`], Cmd: ['sh'] },
  });
  return [await buildPostgresImage(), app];
}

/**
 * A database with a health check, a cache and a broker, three services on top, and a proxy. Each
 * runs `marker` once its port accepts connections.
 */
export function sevenServices(name: string, marker: readonly string[]): BoxProject {
  const service = (more: object) => ({
    image: APP_IMAGE,
    command: ['sh', '-c', `httpd -p 80 && exec ${marker.join(' ')}`],
    stop_grace_period: '0s',
    restart: 'unless-stopped',
    ...more,
  });
  const healthy = { db: { condition: 'service_healthy' } };
  const healthcheck = { test: ['CMD', 'nc', 'localhost', '80', '-e', 'true'], interval: '500ms' };
  const services = {
    db: service({ healthcheck, volumes: ['data:/data'] }),
    cache: service({}),
    broker: service({}),
    api: service({ depends_on: healthy }),
    worker: service({ depends_on: ['broker', 'cache'] }),
    reports: service({ depends_on: healthy }),
    proxy: service({ depends_on: ['api'], ports: ['8081:80'] }),
  };
  return { name, services, volumes: { data: {} } };
}

/** A web service beside its Postgres. Each release migrates the database. */
export function shop(release: number): BoxProject {
  const app = { image: APP_IMAGE, environment: { RELEASE: String(release) } };
  const services = {
    db: {
      image: 'localhost/postgres:test',
      restart: 'unless-stopped',
      environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
      volumes: [`data:${POSTGRES_DATA}`],
      healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '2s', start_period: '60s' },
    },
    migrate: {
      ...app,
      command: ['/app/migrate'],
      depends_on: { db: { condition: 'service_healthy' } },
    },
    web: {
      ...app,
      command: ['/app/serve'],
      restart: 'unless-stopped',
      ports: [`${SHOP_PORT}:${SHOP_PORT}`],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
      healthcheck: { test: `wget -qO- 127.0.0.1:${SHOP_PORT}/cgi-bin/health`, interval: '3s' },
    },
  };
  return { name: 'shop', services, volumes: { data: {} } };
}

/** Three containers that do nothing. */
export function idleContainers(command: readonly string[]): BoxProject {
  const service = { image: APP_IMAGE, command, stop_grace_period: '0s', restart: 'always' };
  return { name: 'idle', services: { one: service, two: service, three: service } };
}

/** One container, whose health check adds a byte to the file `/tmp/checks`. */
export function checkedContainer(command: readonly string[]): BoxProject {
  const healthcheck = { test: 'echo >>/tmp/checks', interval: '100ms' };
  const one = { image: APP_IMAGE, command, stop_grace_period: '0s', healthcheck };
  return { name: 'checked', services: { one } };
}
