import { describe, expect, it } from 'vitest';
import { convert, type ProjectEntries } from './testing/convert.ts';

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
    const variables = { shell: { DB_PASSWORD: 'x1' } };
    const { notes, problems, specs } = convert(WORDPRESS, {}, { variables });
    expect(problems).toEqual([]);
    expect(notes).toEqual(['1 version: has no effect, as in Docker Compose']);
    expect(specs['shop-db']).toMatchObject({
      runtime: 'container',
      image: 'mysql:8.0',
      env: { MYSQL_DATABASE: 'wordpress', MYSQL_PASSWORD: 'x1' },
      volumes: [{ name: 'db-data', owner: 'shop', path: '/var/lib/mysql' }],
      ports: [],
      networks: [{ name: 'shop-default', aliases: withDomain('shop_default', 'db', 'shop-db-1') }],
      health: {
        engine: {
          test: ['CMD', 'mysqladmin', 'ping', '-h', 'localhost'],
          interval: 5_000,
          timeout: 3_000,
          retries: 10,
          startPeriod: 30_000,
        },
      },
    });
    expect(specs['shop-blog']).toMatchObject({
      env: { WORDPRESS_DB_HOST: 'db', WORDPRESS_DB_PASSWORD: 'x1' },
      ports: [{ name: 'tcp-80', containerPort: 80, hostPort: 8080 }],
      dependsOn: [{ service: 'shop-db', condition: 'healthy' }],
      uses: [],
    });
  });

  it('converts Mosquitto, Node-RED, InfluxDB and Grafana', () => {
    const { notes, problems, specs } = convert(SENSORS, { 'mosquitto/mosquitto.conf': '' });
    expect({ notes, problems }).toEqual({ notes: [], problems: [] });
    expect(specs).toMatchObject({
      'shop-mosquitto': {
        artifacts: [{ name: 'shop-files-mosquitto', path: '/mosquitto/config' }],
      },
      'shop-nodered': { user: '1000:1000' },
      'shop-grafana': {
        ports: [{ containerPort: 3000, hostPort: 3000, reach: 'node' }],
        resources: { cpu: 0, limits: { cpu: 0.5, memory: 256 * 2 ** 20 } },
      },
    });
  });
});

function withDomain(domain: string, ...names: string[]): string[] {
  return [...names, ...names.map((name) => `${name}.${domain}`)];
}

/** Several services of the same image, each with these fields, from line 2. */
function services(fields: Readonly<Record<string, string>>, more = ''): string {
  const lines = Object.entries(fields).map(([name, text]) => `  ${name}: { image: a, ${text} }\n`);
  return `services:\n${lines.join('')}${more}`;
}

describe('services that connect to each other', () => {
  const TIERS = services(
    {
      proxy: 'networks: [front]',
      web: 'networks: { front: , back: { aliases: [app] } }, links: ["Order_db:store"]',
      Order_db: 'networks: [back], container_name: my_db',
    },
    'networks: { front: , back: { driver: bridge } }\n',
  );

  it('join their networks under all names that they have in Docker Compose', () => {
    expect(convert(TIERS).specs).toMatchObject({
      'shop-proxy': { networks: [{ name: 'shop-front' }] },
      'shop-web': {
        networks: [
          { name: 'shop-front', aliases: withDomain('shop_front', 'web', 'shop-web-1') },
          { name: 'shop-back', aliases: withDomain('shop_back', 'web', 'shop-web-1', 'app') },
        ],
        dependsOn: [{ service: 'shop-order-db', condition: 'started', restart: true }],
      },
      'shop-order-db': {
        networks: [
          { name: 'shop-back', aliases: withDomain('shop_back', 'Order_db', 'my_db', 'store') },
        ],
      },
    });
    expect(convert(services({ a_b: '', 'a-b': '' })).problems).toEqual([
      '3 services.a-b: a_b and a-b would both be the service shop-a-b: rename one',
    ]);
  });

  it.each([
    ['', '', '', withDomain('my_shop_default', 'a_b', 'my_shop-a_b-1')],
    ['', '', 'COMPOSE_COMPATIBILITY=1', withDomain('my_shop_default', 'a_b', 'my_shop_a_b_1')],
    ['scale: 2', 'name: lan', '', withDomain('lan', 'a_b', 'my_shop-a_b-1', 'my_shop-a_b-2')],
    [
      'hostname: h',
      'external: true, name: lan',
      '',
      withDomain('lan', 'a_b', 'my_shop-a_b-1', 'h'),
    ],
    ['network_mode: lan', '', '', ['my_shop-a_b-1']],
  ])('have the names of their containers (%j, %j, %j)', (fields, network, env, aliases) => {
    const text = services({ a_b: fields }, `name: my_shop\nnetworks: { default: { ${network} } }`);
    expect(convert(text, { '.env': env }).specs['my-shop-a-b']).toMatchObject({
      networks: [{ aliases }],
    });
  });

  it('lose only derived names if they have too many', () => {
    const { notes, specs } = convert(services({ a: 'scale: 20' }));
    expect(specs['shop-a']).toMatchObject({
      networks: [{ aliases: expect.arrayContaining(['a', 'shop-a-20']) }],
    });
    expect(notes).toEqual([expect.stringContaining('has more than 32 names')]);
  });

  it('use those that share a network with them, if they are spread over nodes', () => {
    const { specs } = convert(`${TIERS}x-tendril: { spread: true }`);
    expect(specs['shop-proxy']).not.toHaveProperty('networks');
    expect(specs['shop-proxy']?.uses).toMatchObject([
      { service: 'shop-proxy' },
      { service: 'shop-web', names: withDomain('shop_front', 'web', 'shop-web-1'), allPorts: true },
    ]);
    const global = services({ a: 'deploy: { mode: global }' }, 'x-tendril: { spread: true }');
    expect(convert(global).specs['shop-a']).toMatchObject({ replicas: 'per-node' });
  });

  it('share the network of another service', () => {
    const { specs } = convert(
      services({
        a: 'network_mode: "service:b"',
        b: 'network_mode: "container:tunnel"',
        vpn: 'container_name: tunnel',
      }),
    );
    expect(specs['shop-a']).toMatchObject({
      networkOf: 'shop-vpn',
      dependsOn: [{ service: 'shop-b' }],
    });
  });

  it('share volumes, and the folders of the project that one of them writes to', () => {
    const { application, specs } = convert(
      services(
        {
          a: 'volumes: ["data:/data", "./data:/files", "./new:/new"]',
          b: 'volumes: ["data:/data:ro", "./data/img:/img:ro"]',
        },
        'volumes: { data: }',
      ),
      { 'data/img/a.png': '' },
    );
    expect(specs['shop-a']?.volumes).toEqual([
      { name: 'data', owner: 'shop', path: '/data', accessFromImage: true },
      { name: 'folder-data', owner: 'shop', path: '/files', noCopy: true },
      { name: 'folder-new', owner: 'shop', path: '/new', noCopy: true },
    ]);
    expect(specs['shop-b']?.volumes).toMatchObject([
      { name: 'data', owner: 'shop', readOnly: true },
      { name: 'folder-data', subpath: 'img', readOnly: true },
    ]);
    expect(application).toMatchObject({
      uploads: [],
      seeds: [{ volume: 'folder-data', path: 'data' }],
    });
  });

  describe('with a read-only folder around the data of another service', () => {
    const db = 'volumes: ["./data/pg:/pg", "./data/pg/wal:/wal"]';
    const backup = 'volumes: ["./data:/backup:ro"]';

    it.each<ProjectEntries>([{}, { 'data/': '' }, { 'data/README': '', 'data/pg/': '' }])(
      'see that data, which stays in its volume: %j',
      (entries) => {
        const { notes, specs } = convert(services({ db, backup }), entries);
        expect(specs['shop-backup']?.volumes).toEqual([
          {
            name: 'folder-data-pg',
            owner: 'shop',
            path: '/backup/pg',
            noCopy: true,
            readOnly: true,
          },
        ]);
        expect(specs['shop-db']).toEqual(convert(services({ db }), entries).specs['shop-db']);
        expect(notes).toEqual([]);
      },
    );

    it('get a note if the files that are sent have no mount point for it', () => {
      const { notes } = convert(services({ db, backup }), { 'data/README': '' });
      expect(notes).toEqual([expect.stringContaining('what services write to ./data/pg;')]);
    });

    it('keep a mount of their own that covers it', () => {
      const own = 'volumes: ["./data:/backup:ro", "/srv/pg:/backup/pg"]';
      const { specs } = convert(services({ db, backup: own }));
      expect(specs['shop-backup']?.volumes).toMatchObject([{ path: '/backup' }]);
    });
  });
});

describe('several files', () => {
  const BASE = `services:
  web:
    image: web:1
    command: [a, b]
    environment: [A=1, B=1, C=1]
    ports: ["80:80"]
    dns: 192.0.2.1
    volumes: ["/one:/data", "/logs:/logs"]
    cap_add: [NET_RAW]
    user: a
  debug: { image: a }`;

  it('merge mappings by key, lists by their rules, and replace commands', () => {
    const override = `services:
  web:
    command: c
    environment: { B: 2, C: }
    ports: [{ target: 80, published: 80 }, "443:443"]
    dns: [192.0.2.2, 192.0.2.1]
    volumes: ["/two:/data/"]`;
    const spec = convert([BASE, override]).specs['shop-web'];
    expect(spec?.env).toEqual({ A: '1', B: '2' });
    expect(spec).toMatchObject({
      image: 'web:1',
      command: ['c'],
      ports: [{ hostPort: 80 }, { hostPort: 443 }],
      dns: ['192.0.2.1', '192.0.2.2'],
      mounts: [{ source: '/two' }, { source: '/logs' }],
    });
  });

  it('honour !reset and !override', () => {
    const override = `services:
  web:
    ports: !override ["81:80"]
    volumes: !reset []
    environment: { A: !reset null }
    user: !reset
  debug: !reset`;
    const { specs } = convert([BASE, override]);
    expect(Object.keys(specs)).toEqual(['shop-web']);
    expect(specs['shop-web']).toMatchObject({ ports: [{ hostPort: 81 }], mounts: [] });
    expect(specs['shop-web']?.env).toEqual({ B: '1', C: '1' });
    expect(specs['shop-web']).not.toHaveProperty('user');
  });

  it('report an error in the file that has it', () => {
    expect(convert([BASE, 'services:\n  web:\n    shm_size: much']).problems).toEqual([
      '2.yaml:3 services.web.shm_size: "much" is not an amount such as 512m or 1g',
    ]);
  });

  it('extend services, with paths relative to the file of each', () => {
    const { specs } = convert(
      services({
        web: 'extends: worker, environment: [B=web], ports: !reset []',
        worker: 'extends: { file: lib/base.yaml, service: base }, user: b',
      }),
      {
        'lib/base.yaml': 'services: { base: { user: a, env_file: a.env, ports: [80] } }',
        'lib/a.env': 'A=lib',
      },
    );
    expect(specs).toMatchObject({
      'shop-web': { user: 'b', env: { A: 'lib', B: 'web' }, ports: [] },
      'shop-worker': { ports: [{ containerPort: 80 }] },
    });
  });

  it('include projects, each with its own folder and .env', () => {
    const { application, specs } = convert(
      `include: [db/compose.yaml, db/compose.yaml]\n${services({ web: 'depends_on: [db]' })}`,
      {
        '.env': 'USER=outer',
        'db/.env': 'TAG=16\nUSER=inner',
        'db/compose.yaml':
          'services: { db: { image: "pg:$TAG", user: $USER, volumes: ["./init:/init:ro"] } }',
        'db/init/a.sql': '',
      },
    );
    expect(specs['shop-db']).toMatchObject({ image: 'pg:16', user: 'outer' });
    expect(application?.uploads).toMatchObject([{ path: 'db/init' }]);
  });

  it('keep x-tendril apart from the original', () => {
    const extension = `x-tendril:
  perSite: true
  labels: { tier: shop }
  defaults: { update: { deadline: 10m } }
services:
  web:
    x-tendril:
      objects: [{ keys: prices }]
      env: { NODE: "$\${node.name}", N: 1 }
      update: { maxFailures: 9 }
      ports: [{ name: admin, containerPort: 81 }]`;
    const { application, problems, specs } = convert([BASE, extension]);
    expect(problems).toEqual([]);
    expect(application).toMatchObject({ isPerSite: true, labels: { tier: 'shop' } });
    expect(specs['shop-web']).toHaveProperty('placement.labels', {}); // they select Sites
    expect(specs['shop-web']).toMatchObject({
      replicas: 'per-site',
      objects: [{ keys: 'prices' }],
      env: { A: '1', NODE: `\${node.name}`, N: '1' },
      update: { order: 'stop-first', deadline: 600_000, maxFailures: 9 },
      ports: [{ containerPort: 80 }, { name: 'admin' }],
    });
  });
});

it('runs the services of the active profiles', () => {
  const text = services({
    web: 'depends_on: { debug: { condition: service_started, required: false } }',
    debug: 'profiles: [debug]',
    model: 'profiles: [ai], provider: { type: model }',
  });
  expect(Object.keys(convert(text).specs)).toEqual(['shop-web']);
  expect(convert(text, { '.env': 'COMPOSE_PROFILES=debug,x' }).specs).toHaveProperty('shop-debug');
  expect(convert(text, {}, { profiles: ['*'] }).problems).toHaveLength(1);
  expect(convert(services({ a: 'depends_on: [b]', b: 'profiles: [x]' })).problems).toEqual([
    expect.stringContaining('2 services.a.depends_on[0]: b is in no active profile'),
  ]);
});

it('lists the images to build', () => {
  const text = 'services: { web: { build: { context: web, args: [A=1, TAG, NONE] } } }';
  const { application, specs } = convert(text, { 'web/Dockerfile': '', '.env': 'TAG=2' });
  expect(specs['shop-web']?.image).toBe('shop-web');
  expect(application?.builds).toMatchObject([
    {
      image: 'shop-web',
      isNamed: false,
      context: { path: 'web' },
      dockerfile: { path: 'web/Dockerfile' },
    },
  ]);
  expect(application?.builds[0]?.args).toEqual({ A: '1', TAG: '2' });
});

describe('variables', () => {
  it('come from the site, then the shell, then .env', () => {
    const text = `name: till\n${services({ a: 'command: [$A, $B, $C, $COMPOSE_PROJECT_NAME]' })}`;
    const variables = { site: { A: 'site', UNUSED: '' }, shell: { A: 'shell', B: 'shell' } };
    const { application, specs } = convert(
      text,
      { '.env': 'A=env\nB=env\nC=env-$A' },
      { variables },
    );
    expect(specs['till-a']?.command).toEqual(['site', 'shell', 'env-site', 'till']);
    expect(application?.variables.filter((name) => !name.startsWith('COMPOSE_'))).toEqual([
      'A',
      'B',
      'C',
    ]);
  });

  const variables = { secret: { name: 'pay', keys: ['KEY'] }, shell: { KEY: 'hunter2' } };
  const files = { '.env': 'DERIVED=x$KEY', 'a.env': 'FROM_FILE=$KEY' };

  it('compose/secrets-stay-sealed: secret values reach a container only through templates', () => {
    const text = services(
      { a: 'environment: [KEY, "URL=db://$DERIVED", PLAIN=1], env_file: a.env, secrets: [key]' },
      'secrets: { key: { environment: KEY } }',
    );
    const { specs } = convert(text, files, { variables });
    const KEY = `\${KEY}`;
    expect(specs['shop-a']?.secrets).toMatchObject([
      { name: 'pay', templates: { KEY, URL: `db://x${KEY}`, FROM_FILE: KEY } },
      { name: 'pay', folder: '/run/secrets', templates: { key: KEY } },
    ]);
    expect(JSON.stringify(specs)).not.toContain('hunter2');
    expect(specs['shop-a']?.env).toEqual({ PLAIN: '1' });
  });

  it.each([
    ['command: $KEY', ''],
    ['shm_size: $DERIVED', ''],
    ['environment: [$KEY]', ''],
    ['environment: ["$KEY=1"]', ''],
    ['label_file: a.env', ''],
    ['build: { args: [KEY] }', ''],
    ['x-tendril: { env: { A: $KEY } }', ''],
    ['configs: [a]', 'configs: { a: { environment: KEY } }'],
    ['configs: [a]', 'configs: { a: { content: $KEY } }'],
    ['', 'name: $KEY'],
  ])('compose/secrets-stay-sealed: refuses a secret in %j %j', (fields, more) => {
    const { problems } = convert(services({ a: fields }, more), files, { variables });
    expect(problems).toEqual([expect.stringContaining('is a secret, so it can be used only in')]);
    expect(problems[0]).not.toContain('hunter2');
  });
});

it.each(['pw', 'shop-pw'])('an external secret %s cannot be mistaken for a member', (name) => {
  const text = `services: { web: { image: a, secrets: [pw, shared] } }
secrets: { pw: { file: pw.txt }, shared: { external: true, name: ${name} } }`;
  expect(convert(text, { 'pw.txt': 'a' }).problems).toEqual([
    expect.stringContaining(`pw and the external ${name} would both be the secret shop-pw`),
  ]);
});

describe('bad input gives one error', () => {
  const levels = Array.from(
    { length: 9 },
    (_, at) => `x-${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`).join(', ')}]`,
  );
  const files = {
    'a.yaml': 'include: [b.yaml]',
    'b.yaml': 'include: [a.yaml]',
    'web.yaml': 'services: { web: { image: a } }',
    'other.yaml': 'services: { web: { image: b } }',
    up: { link: '..' },
    etc: { link: '/etc' },
    loop: { link: 'loop' },
    labels: 'a=b',
    long: { link: `${'a/../'.repeat(2_000)}labels` },
  };

  it.each([
    [
      services({ a: 'depends_on: [b]', b: 'links: [c]', c: 'volumes_from: [a]' }),
      '4 services.c.volumes_from[0]: services depend on each other in a cycle: a -> b -> c -> a',
    ],
    [
      services({ a: 'extends: b', b: 'extends: a' }),
      '2 services.a.extends: services extend each other',
    ],
    [
      'include: [a.yaml]',
      'b.yaml:1 include[0]: files include each other in a cycle: a.yaml -> b.yaml -> a.yaml',
    ],
    ['include: [web.yaml, other.yaml]', 'other.yaml:1 services.web: is also defined in web.yaml:1'],
    [
      `x-0: &a0 a\n${levels.join('\n')}`,
      'the project is too large once aliases and variables are expanded',
    ],
    [`services: { ? ${'h'.repeat(2_000)} : 1 }`, 'has a key of more than 1024 characters'],
    [
      services({ a: `extra_hosts: { ${'h'.repeat(1_000)}: [${[...Array(9_000).keys()]}] }` }),
      'the project is too large',
    ],
    [services({ a: `label_file: [${Array(99).fill('long')}]` }), 'the project is too large'],
    ['services: &a { web: *a }', 'contains an alias of itself'],
    ['services: { a: 1, a: 2 }', 'duplicate key "a"'],
    ['services: [a', '1 : Flow sequence'],
    ['services: {}', '1 services: the project has no services'],
  ])('case %#', (text, expected) => {
    expect(convert(text, files).problems).toEqual([expect.stringContaining(expected)]);
  });

  it.each([
    [']'.repeat(50_000), 'at most 40000 YAML tokens'],
    [`x-a: "${'\\q'.repeat(50_000)}"`, 'at most 40000 YAML tokens'],
    ['include: [long.yaml, long.yaml]', 'at most 40000 YAML tokens'],
    [`x-0: &a0 a\n${levels.slice(0, 5).join('\n')}`, 'the maximum is 40000 values'],
    [services({ a: `command: "${'$A'.repeat(50_000)}"` }), 'the maximum is 40000 values'],
    // The reader has a lower limit, but names a field, and runs only after the recursive parser.
    [`x-a: ${'['.repeat(200)}${']'.repeat(200)}`, '1 : is nested too deeply'],
    ['? '.repeat(19_000), '1 : is nested too deeply'],
  ])('per-site case %#, which would block the orchestrator', (text, expected) => {
    const long = { 'long.yaml': `x-a: |\n${' a\n'.repeat(30_000)}` };
    const { problems } = convert(text, long, { target: { isPerSite: true } });
    expect(problems).toEqual([expect.stringContaining(expected)]);
  });

  describe.each([
    (path: string) => `include: [${path}]`,
    (path: string) => services({ a: `env_file: ${path}` }),
    (path: string) => services({ a: `extends: { file: ${path}, service: b }` }),
    (path: string) => services({ a: `volumes: ["${path}:/a"]` }),
    (path: string) => services({ a: `build: ${path}` }),
    (path: string) => services({ a: 'secrets: [b]' }, `secrets: { b: { file: ${path} } }`),
    (path: string) => services({ a: 'configs: [b]' }, `configs: { b: { file: ${path} } }`),
  ])('compose/inside-the-project: field %#', (write) => {
    it.each([
      ['./x/../../a', 'is outside the project'],
      ['./up/a', 'leads through a link outside the project'],
      ['./etc/passwd', 'leads through a link outside the project'],
      ['./loop', 'leads through a loop of links'],
    ])('%s', (path, expected) => {
      expect(convert(write(path), { ...files, '../a': 'outside' }).problems).toEqual([
        expect.stringContaining(`${path} ${expected}`),
      ]);
    });
  });
});

it('a file whose folder is unknown, as in the dashboard, needs a name and no local paths', () => {
  const text = 'services: { db: { image: postgres } }';
  const input = { tree: null, folderName: undefined };
  expect(convert(text, {}, input).problems).toEqual([
    expect.stringContaining('the project has no name'),
  ]);
  expect(convert(`name: shop\n${text}`, {}, input).problems).toEqual([]);
  expect(
    convert(`name: shop\n${services({ a: 'volumes: ["./a:/a"]' })}`, {}, input).problems,
  ).toEqual([expect.stringContaining('./a is a local path')]);
});

describe('a declaration counts for each service that uses it', () => {
  const keys = [...Array(10_000).keys()];
  it.each([
    [
      'volumes: ["v:/v"]',
      `volumes: {v: {driver_opts: {o: bind, device: /${'a'.repeat(500_000)}}}}`,
    ],
    ['', `networks: {default: {ipam: {config: [${keys.map(() => '{}')}]}}}`],
    ['', `x-tendril: {defaults: {env: {${keys.map((key) => `A${key}: a`)}}}}`],
    ['', `x-tendril: {labels: {${keys.map((key) => `a${key}: a`)}}}`],
  ])('case %#', (use, declaration) => {
    const all = Object.fromEntries(keys.slice(0, 200).map((key) => [`s${key}`, use]));
    expect(convert(services(all, declaration)).problems).toContainEqual(
      expect.stringContaining('are copied to each service'),
    );
  });
});

it('an alias counts against the limits even if its value is reset', () => {
  const repeat = (alias: string) => Array(600).fill(alias).join();
  const bomb = `x-r: &r !reset x\nx-a: &a [${repeat('*r')}]\nx-b: [${repeat('*a')}]`;
  expect(convert(services({ a: '' }, bomb)).problems).toEqual([
    expect.stringContaining('too large once aliases'),
  ]);
});
