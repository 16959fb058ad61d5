import { describe, expect, it } from 'vitest';
import { convert } from './testing/convert.ts';

const WORDPRESS = `version: "3.8"
services:
  db:
    image: mysql:8.0
    restart: always
    environment:
      MYSQL_DATABASE: wordpress
      MYSQL_PASSWORD: \${DB_PASSWORD:-change-me}
    volumes: ["db_data:/var/lib/mysql"]
    healthcheck:
      test: ["CMD", "mysqladmin", "ping", "-h", "localhost"]
      interval: 5s
      timeout: 3s
      retries: 10
      start_period: 30s
  blog:
    image: wordpress:6
    depends_on: { db: { condition: service_healthy } }
    ports: ["8080:80"]
    environment:
      - WORDPRESS_DB_HOST=db
      - WORDPRESS_DB_PASSWORD=\${DB_PASSWORD:-change-me}
volumes:
  db_data:
`;

const SENSORS = `services:
  mosquitto:
    image: eclipse-mosquitto:2
    restart: unless-stopped
    ports: ["1883:1883", "9001:9001"]
    volumes: ["./mosquitto:/mosquitto/config:ro", "messages:/mosquitto/data"]
  nodered:
    image: nodered/node-red
    user: "1000:1000"
    environment: { TZ: Europe/Berlin }
    ports: ["1880:1880"]
    volumes: ["flows:/data"]
  influxdb:
    image: influxdb:1.8
    volumes: ["series:/var/lib/influxdb"]
  grafana:
    image: grafana/grafana-oss
    ports: ["127.0.0.1:3000:3000"]
    deploy: { resources: { limits: { cpus: "0.5", memory: 256M } } }
volumes: { messages: {}, flows: {}, series: {} }
`;

describe('known applications', () => {
  it('converts WordPress with MySQL', () => {
    const { notes, problems, specs } = convert(WORDPRESS, { variables: { DB_PASSWORD: 'x1' } });
    expect(problems).toEqual([]);
    expect(notes).toEqual([
      '1 version: has no effect, as in Docker Compose',
      expect.stringContaining('18 services.blog.depends_on: all services start at the same time'),
    ]);
    expect(specs['Service/db']).toMatchObject({
      runtime: 'container',
      image: 'mysql:8.0',
      env: { MYSQL_DATABASE: 'wordpress', MYSQL_PASSWORD: 'x1' },
      volumes: [{ name: 'db-data', path: '/var/lib/mysql' }],
      ports: [{ name: 'tcp-3306', containerPort: 3306, reach: 'services' }],
      health: {
        readiness: {
          command: ['mysqladmin', 'ping', '-h', 'localhost'],
          interval: 5_000,
          timeout: 3_000,
          threshold: 10,
        },
      },
    });
    expect(specs['Service/blog']).toMatchObject({
      env: { WORDPRESS_DB_HOST: 'db', WORDPRESS_DB_PASSWORD: 'x1' },
      ports: [{ name: 'tcp-80', containerPort: 80, hostPort: 8080 }],
      uses: [{ service: 'db' }],
    });
  });

  it('converts Mosquitto, Node-RED, InfluxDB and Grafana', () => {
    const { notes, problems, specs } = convert(SENSORS);
    expect(problems).toEqual([]);
    expect(notes).toEqual([
      expect.stringContaining(
        '6 services.mosquitto.volumes[0]: is /project/mosquitto on the node, where it must exist',
      ),
    ]);
    expect(specs['Service/mosquitto']).toMatchObject({
      mounts: [{ source: '/project/mosquitto', target: '/mosquitto/config', readOnly: true }],
      // Nothing listens on 9001 without a configuration.
      health: { readiness: { tcp: { port: 'tcp-1883' } } },
    });
    expect(specs['Service/nodered']).toMatchObject({
      user: '1000:1000',
      uses: [{ service: 'mosquitto' }, { service: 'influxdb' }, { service: 'grafana' }],
    });
    expect(specs['Service/grafana']).toMatchObject({
      ports: [{ containerPort: 3000, hostPort: 3000, reach: 'node' }],
      resources: { cpu: 0.5, memory: 256 * 2 ** 20 },
    });
  });
});

/** Several services of the same image, each with these fields. */
function services(fields: Readonly<Record<string, string>>, more = '') {
  const lines = Object.entries(fields).map(([name, text]) => `  ${name}: { image: a, ${text} }\n`);
  return convert(`services:\n${lines.join('')}${more}`);
}

describe('services that connect to each other', () => {
  const usesOf = ({ specs }: ReturnType<typeof convert>, name: string) =>
    (specs[`Service/${name}`] as { uses: { service: string }[] }).uses.map(
      ({ service }) => service,
    );

  it('use each other if they share a network', () => {
    const result = services(
      {
        proxy: 'ports: [80], networks: [front]',
        web: 'expose: [3000], networks: { front: , back: { aliases: [] } }',
        db: 'expose: [5432], networks: [back]',
        worker: 'networks: [back]',
      },
      'networks: { front: , back: { driver: bridge } }',
    );
    expect(result.problems).toEqual([]);
    expect(usesOf(result, 'proxy')).toEqual(['web']);
    expect(usesOf(result, 'web')).toEqual(['proxy', 'db']);
    expect(usesOf(result, 'worker')).toEqual(['web', 'db']);
  });

  it('use only those that they name, if there are too many', () => {
    const others = Array.from({ length: 33 }, (_, index) => [`s${index}`, 'ports: [80]']);
    const result = services({
      ...Object.fromEntries(others),
      web: 'depends_on: [s1], environment: { URL: "http://s2:80/s3" }, command: [run, s4]',
    });
    expect(usesOf(result, 'web')).toEqual(['s1', 's2', 's4']);
    expect(result.notes).toContainEqual(
      expect.stringContaining('services.web: can connect to at most 32 services'),
    );
  });

  it('lead to the port that the others name, or that the image is known for', () => {
    const { notes, specs } = convert(`services:
  web: { image: web, environment: { API: "http://api:9000/v1" }, depends_on: [queue] }
  admin: { image: web, command: "run api:9001 api:9001" }
  api: { image: api, ports: ["80:80", "9000:9000"] }
  cache: { image: "registry.example:5000/library/redis:7-alpine" }
  queue: { image: queue }
`);
    const portsOf = (name: string) => specs[`Service/${name}`]?.ports;
    expect(portsOf('api')).toMatchObject([
      { containerPort: 9000, hostPort: 9000 },
      { containerPort: 9001, reach: 'services' },
      { containerPort: 80 },
    ]);
    expect(specs['Service/web']?.uses).toMatchObject([{ service: 'api' }, { service: 'cache' }]);
    expect(specs['Service/admin']?.uses).toMatchObject([
      { service: 'api', port: 'tcp-9001' },
      { service: 'cache' },
    ]);
    expect(portsOf('cache')).toMatchObject([{ containerPort: 6379, reach: 'services' }]);
    expect(portsOf('queue')).toEqual([]);
    expect(notes).toContainEqual(
      expect.stringContaining('6 services.queue: other services cannot connect to it'),
    );
  });

  it('connect to only one port by the same name', () => {
    const { problems } = services({ a: 'command: [run, "b:1", "b:2"]', b: '' });
    expect(problems).toEqual([
      '2 services.a: connects to ports 1 and 2 of b, but a name maps to only one port',
    ]);
  });

  it('find each other under all names that they have in Docker Compose', () => {
    const { notes, problems, specs } = services(
      {
        Order_db: 'expose: [1]',
        cache: 'expose: [1], container_name: my_cache, networks: { default: { aliases: [kv] } }',
        web: 'links: ["cache:store"], environment: { CACHE: "my_cache:6379" }',
      },
      'networks: { default: }',
    );
    expect(problems).toEqual([]);
    expect(notes).toContain(
      '2 services.Order_db: is called order-db; other services also find it as Order_db',
    );
    expect(specs['Service/web']?.uses).toEqual([
      { service: 'order-db', names: ['Order_db'] },
      { service: 'cache', names: ['my_cache', 'kv', 'store'] },
    ]);
    expect(specs['Service/cache']?.ports).toMatchObject([{ containerPort: 6379 }, {}]);
    expect(services({ a_b: '', 'a-b': '' }).problems[0]).toContain('would both be called a-b');
  });

  it('share no volume', () => {
    const more = 'volumes: { data: }';
    const volumes = 'volumes: ["data:/data"]';
    expect(services({ a: volumes, b: volumes }, more).problems).toEqual([
      '3 services.b.volumes: services cannot share a volume, and a also uses data',
    ]);
    expect(services({ a: `${volumes}, scale: 2` }, more).problems).toEqual([
      '2 services.a.volumes: several instances cannot share a volume: use one instance',
    ]);
  });
});

it('a file whose folder is unknown, as in the dashboard, needs a project name', () => {
  const text = 'services: { db: { image: postgres } }';
  const context = { absolutePathOf: () => null };
  expect(convert(text, context).problems).toEqual([
    expect.stringContaining('the project has no name'),
  ]);
  expect(convert(`name: shop\n${text}`, context).problems).toEqual([]);
  expect(convert(text).problems).toEqual([]);
});
