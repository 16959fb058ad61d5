import { describe, expect, it } from 'vitest';
import { convert } from './testing/convert.ts';

/** The spec of a service with these lines, from line 4. */
function web(lines: string, more = '') {
  const indented = lines.replace(/^/gm, '    ');
  const conversion = convert(
    `services:\n  web:\n    image: web:1\n${indented}\n${more}`,
    {
      'web.env': 'A=file\nB=file\n',
      'raw.env': "# no\nC='$A'\n",
      'key.pem': 'a key',
      'web.conf': 'port 80',
      'start.sh': { text: 'exit', mode: 0o755 },
      'logo.png': '\0',
      'conf/a.conf': 'a',
      'profile.json': '{\n  "a": 1\n}',
    },
    { variables: { shell: { TOKEN: 's3cret', HOME: '/home/ada', PWD: '/home/ada/shop' } } },
  );
  return { ...conversion, spec: conversion.specs['shop-web'] };
}

describe('fields', () => {
  it('a volume or a mount can be a cache, or go without backups', () => {
    const mount = (source: string) =>
      `{ type: bind, source: ${source}, target: /${source.at(-1)}, x-tendril: { cache: true } }`;
    const { spec } = web(
      `volumes: ["films:/films", ${mount('/srv/a')}, ${mount('./b')}]`,
      'volumes: { films: { x-tendril: { backup: none } } }',
    );
    expect(spec).toMatchObject({
      mounts: [{ source: '/srv/a', cache: true }],
      volumes: [{ backup: 'none' }, { path: '/b', cache: true }],
    });
  });

  it.each<[string, object]>([
    ['command: npm start "a b"', { command: ['npm', 'start', 'a b'] }],
    ['command: [sh, -c, "a && b"]', { command: ['sh', '-c', 'a && b'] }],
    ['entrypoint: /start.sh\nworking_dir: /app', { entrypoint: ['/start.sh'], workingDir: '/app' }],
    ['working_dir: ""', expect.not.objectContaining({ workingDir: '' })],
    ['volumes: ["/srv/a/../b:/app/../c"]', { mounts: [{ source: '/srv/b', target: '/c' }] }],
    ['entrypoint: []\ncommand:', { entrypoint: [] }],
    ['environment: [A=b=c, TOKEN, NONE]', { env: { A: 'b=c', TOKEN: 's3cret' } }],
    ['environment: { A: 1, TOKEN: , C: true }', { env: { A: '1', TOKEN: 's3cret', C: 'true' } }],
    ['environment: { A: "$${node.name}" }', { env: { A: `$\${node.name}` } }],
    [
      'env_file: [web.env, { path: raw.env, format: raw }]\nenvironment: { B: own }',
      { env: { A: 'file', B: 'own', C: "'$A'" } },
    ],
    ['deploy: { replicas: 3 }', { replicas: 3 }],
    ['scale: 2', { replicas: 2 }],
    [
      'mem_limit: 1.5g\ncpus: 0.5',
      { resources: { cpu: 0, memory: 0, limits: { cpu: 0.5, memory: 1.5 * 2 ** 30 } } },
    ],
    [
      'deploy: { resources: { reservations: { cpus: "0.5", memory: 1m } } }',
      { resources: { cpu: 0.5, memory: 2 ** 20, limits: { cpu: 0, memory: 0 } } },
    ],
    [
      'deploy: { resources: { reservations: { devices: [{ driver: nvidia, count: 1, capabilities: [gpu] }] } } }',
      { resources: { devices: { gpu: 1 } } },
    ],
    [
      'environment: { ID: 1001234567890123456, a.b: "1.10", C: 1.5, D: no }',
      {
        env: { ID: '1001234567890123456', 'a.b': '1.10', C: '1.5', D: 'no' },
        plainEnvironment: true,
        allowPrivilegeEscalation: true,
        allowRawSockets: true,
      },
    ],
    ['labels: ["a[0].b=c", d]', { containerLabels: { 'a[0].b': 'c', d: '' } }],
    ['ulimits: { nofile: 9 }', { ulimits: { nofile: { soft: 9, hard: 9 } } }],
    [
      'extra_hosts: ["a:host-gateway", "b=[::1]"]',
      {
        extraHosts: [
          { name: 'a', address: 'host-gateway' },
          { name: 'b', address: '::1' },
        ],
      },
    ],
    ['security_opt: ["seccomp:./profile.json"]', { securityOptions: ['seccomp={"a": 1}'] }],
    ['network_mode: none', { noNetwork: true }],
    ['tmpfs: /a:exec', { tmpfs: [{ path: '/a', options: ['exec'] }] }],
    ['volumes: [/cache]', { volumes: [{ name: 'web-cache', owner: 'shop', path: '/cache' }] }],
    [
      'user: a',
      { restart: { policy: 'never' }, update: { order: 'stop-first' }, health: { engine: {} } },
    ],
    ['restart: on-failure:3', { restart: { policy: 'on-failure', maxAttempts: 3 } }],
    ['restart: unless-stopped', { restart: { policy: 'always' } }],
    ['stop_grace_period: 1m30s', { stopGrace: 90_000 }],
    ['restart: always', { restart: { policy: 'always' } }],
    [
      'deploy: { restart_policy: { condition: any, delay: 5s, window: 2m } }',
      { restart: { backoff: 5_000, resetAfter: 120_000 } },
    ],
    ['platform: linux/arm64', { placement: { architecture: ['arm64'] } }],
    ['pull_policy: missing', { imagePullPolicy: 'if-missing' }],
    ['pull_policy: always', { imagePullPolicy: 'always' }],
    [
      'devices: [/dev/a, "/dev/b:/dev/c", "/dev/d:r", { source: /dev/e, permissions: rw }]',
      {
        devices: [
          { source: '/dev/a', readOnly: false },
          { source: '/dev/b', target: '/dev/c', readOnly: false },
          { source: '/dev/d', readOnly: true },
          { source: '/dev/e', readOnly: false },
        ],
      },
    ],
    [
      'cap_add: [cap_net_raw]\ncap_drop: [all]',
      { capabilities: { add: ['NET_RAW'], drop: ['ALL'] } },
    ],
    ['tmpfs: /run', { tmpfs: [{ path: '/run' }] }],
    [
      'tmpfs: ["/a:noexec,size=1m"]\nvolumes: [{ type: tmpfs, target: /b, tmpfs: { size: 2048 } }]',
      {
        tmpfs: [
          { path: '/a', size: 2 ** 20 },
          { path: '/b', size: 2048 },
        ],
      },
    ],
    ['network_mode: host', { hostNetwork: true }],
    ['healthcheck: { disable: true }', { health: { engine: { disable: true } } }],
    ['healthcheck: { test: [NONE] }', { health: { engine: { disable: true } } }],
    [
      'healthcheck: { test: curl -f localhost || exit 1, start_period: 1m }',
      {
        health: {
          engine: { test: ['CMD-SHELL', 'curl -f localhost || exit 1'], startPeriod: 60_000 },
        },
      },
    ],
    ['privileged: false\ncap_add: []\nnetwork_mode: bridge\nx-team: a', { image: 'web:1' }],
  ])('%s', (lines, expected) => {
    const { notes, problems, spec } = web(lines);
    expect({ notes, problems }).toEqual({ notes: [], problems: [] });
    expect(spec).toMatchObject(expected);
  });

  it.each<[string, object[]]>([
    ['[80]', [{ name: 'tcp-80', containerPort: 80, protocol: 'tcp' }]],
    ['["8080:80"]', [{ containerPort: 80, hostPort: 8080 }]],
    ['["53:53/udp"]', [{ name: 'udp-53', containerPort: 53, hostPort: 53, protocol: 'udp' }]],
    ['["127.0.0.1:8080:80"]', [{ containerPort: 80, hostPort: 8080, reach: 'node' }]],
    ['["192.168.1.5:80:80/UDP"]', [{ hostAddress: '192.168.1.5', protocol: 'udp' }]],
    ['["0.0.0.0:80:80", "[::]:80:80"]', [{ hostPort: 80 }]],
    ['["[::1]::80"]', [{ containerPort: 80, reach: 'node' }]],
    [
      '["8000-8001:80-81"]',
      [
        { containerPort: 80, hostPort: 8000 },
        { containerPort: 81, hostPort: 8001 },
      ],
    ],
    [
      '[{ target: 80, published: "8080", name: web, mode: ingress }]',
      [{ name: 'web', containerPort: 80, hostPort: 8080 }],
    ],
    [
      '["80:80", "81:80"]',
      [
        { name: 'tcp-80', hostPort: 80 },
        { name: 'tcp-80-1', hostPort: 81 },
      ],
    ],
  ])('ports: %s', (ports, expected) => {
    const { problems, spec } = web(`ports: ${ports}`);
    expect(problems).toEqual([]);
    expect(spec?.ports).toMatchObject(expected);
    expect(spec?.ports).toHaveLength(expected.length);
  });

  it('warns about a mistyped x-tendril', () => {
    expect(web('x-tendrill: { replicas: 2 }').notes).toEqual([
      '4 services.web.x-tendrill: is ignored; did you mean x-tendril?',
    ]);
  });

  it('maps no ports in the network of its node', () => {
    const { notes, spec } = web('network_mode: host\nports: ["81:80", "82:80"]');
    expect(spec).toMatchObject({ ports: [] });
    expect(notes).toEqual(['5 services.web.ports: has no effect with network_mode: host']);
  });

  it('has files, folders of the node, and volumes', () => {
    const { application, notes, problems, spec } = web(
      `volumes:
  - /srv/www:/www:ro
  - ./web.conf:/etc/web.conf:ro
  - $PWD/start.sh:/start.sh:ro
  - ./logo.png:/logo.png:ro
  - ./conf:/conf:ro
  - ~/x:/x
  - { type: bind, source: /etc/ssl, target: /ssl, read_only: true }
  - { type: volume, source: Data_1, target: /data }`,
      'volumes: { Data_1: { driver: local } }',
    );
    expect(problems).toEqual([]);
    expect(notes).toHaveLength(1);
    expect(spec).toMatchObject({
      mounts: [
        { source: '/srv/www', target: '/www', readOnly: true, create: true },
        { source: '/home/ada/x', target: '/x', readOnly: false },
        { source: '/etc/ssl', target: '/ssl', readOnly: true },
      ],
      files: [
        { path: '/etc/web.conf', text: 'port 80', mode: 0o644, readOnly: true },
        { path: '/start.sh', mode: 0o755 },
      ],
      artifacts: [
        { name: 'shop-files-logo-png', path: '/logo.png' },
        { name: 'shop-files-conf', path: '/conf' },
      ],
      volumes: [{ name: 'data-1', owner: 'shop', path: '/data' }],
    });
    expect(spec?.mounts).not.toHaveProperty('2.create');
    expect(application?.uploads).toMatchObject([
      { path: 'logo.png', isFolder: false },
      { path: 'conf', isFolder: true },
    ]);
  });

  it('gives files, configs and secrets the owner and mode that Docker Compose shows', () => {
    const project = `
services:
  web:
    image: a
    user: "7:8"
    volumes: ["./own:/own", "./unknown:/unknown:ro"]
    configs: [{ source: own, target: /config }]
    secrets: [own, unknown, { source: token, target: /token, mode: 0400, uid: "9" }]
configs: { own: { file: own } }
secrets: { own: { file: own }, unknown: { file: unknown }, token: { environment: TOKEN } }`;
    const entries = {
      own: { text: 'a', mode: 0o600, uid: 1000 },
      unknown: { text: 'b', mode: 0o600 },
    };
    const spec = convert(project, entries, { variables: { shell: { TOKEN: 'c' } } }).specs[
      'shop-web'
    ];
    const own = { mode: 0o600, uid: 1000, gid: 1000 };
    expect(spec).toMatchObject({
      files: [
        { path: '/own', ...own },
        { path: '/unknown', mode: 0o600, uid: 7, gid: 8, readOnly: true },
        { path: '/config', ...own, readOnly: true },
      ],
      secrets: [own, { name: 'shop-unknown' }, { folder: '/', mode: 0o400, uid: 9 }],
    });
    expect(spec).not.toHaveProperty('files.0.readOnly');
    expect(spec).not.toHaveProperty('secrets.1.mode');
  });

  it('makes a data folder of a missing path outside the project', () => {
    const mounts = [
      '../files/data:/a',
      './x/../../files/data/sub:/b',
      './files/data:/c',
      '.:/d:ro',
    ];
    const text = `services: { web: { image: a, volumes: ${JSON.stringify(mounts)} } }`;
    expect(convert(text).specs['shop-web']).toMatchObject({
      volumes: [
        { name: 'folder-up-files-data', path: '/a' },
        { name: 'folder-up-files-data', path: '/b', subpath: 'sub' },
        { name: 'folder-files-data', path: '/c' },
      ],
    });
    expect(convert(text, { '../files/data/rows': '1' }).problems).toEqual([
      expect.stringMatching(/files.data is outside the project .* empty it to use a volume/),
    ]);
  });

  it('keeps a volume read-only', () => {
    const { spec } = web('volumes: ["data:/data:ro"]', 'volumes: { data: {} }');
    expect(spec).toMatchObject({ volumes: [{ name: 'data', path: '/data', readOnly: true }] });
  });

  it.each(['start-first', 'stop-first'])('updates in the order %s', (order) => {
    const { notes, spec } = web(`deploy: { update_config: { order: ${order} } }`);
    expect(notes).toEqual([]);
    expect(spec).toMatchObject({ update: { order } });
  });

  it('never runs two instances on a writable host folder', () => {
    const folder = 'volumes: ["/srv/db:/data"]';
    const { notes, spec } = web(`${folder}\ndeploy: { update_config: { order: start-first } }`);
    expect(notes).toEqual([expect.stringContaining('the old instance stops first')]);
    expect(spec).toMatchObject({ update: { order: 'stop-first' } });
    expect(web(`${folder}\nscale: 2`).problems).toEqual([
      expect.stringContaining('several instances cannot write to /srv/db'),
    ]);
  });

  it('has secrets and configs as files', () => {
    const { notes, problems, specs } = web(
      `secrets: [api_token, { source: key, target: /etc/web/key.pem }]
configs: [{ source: web_conf, target: /etc/web.conf, mode: 0440, uid: "7" }, motd]`,
      `secrets: { api_token: { environment: TOKEN }, key: { file: ./key.pem } }
configs:
  web_conf: { content: "name = $\${node.name} $\${TOKEN}" }
  motd: { content: "hello \${TOKEN}" }`,
    );
    expect(problems).toEqual([]);
    expect(notes).toEqual([]);
    expect(specs).toMatchObject({
      'Secret/shop-api-token': { data: { api_token: 's3cret' } },
      'Secret/shop-key-key-pem': { data: { 'key.pem': 'a key' } },
      'shop-web': {
        secrets: [
          { name: 'shop-api-token', folder: '/run/secrets' },
          { name: 'shop-key-key-pem', folder: '/etc/web' },
        ],
        files: [
          { path: '/etc/web.conf', text: `name = $\${node.name} \${TOKEN}`, mode: 0o440, uid: 7 },
          { path: '/motd', text: 'hello s3cret', mode: 0o444 },
        ],
      },
    });
  });
});

describe('what cannot be honoured', () => {
  it.each([
    ['pull_policy: often', '4 services.web.pull_policy: "often" is not one of always'],
    ['devices: ["/dev/a:b"]', '4 services.web.devices[0]: expected SOURCE'],
    ['extends: { service: base }', '4 services.web.extends: there is no service base'],
    ['comand: x', '4 services.web.comand: unknown field; did you mean command?'],
    ['mem_limit: much', '4 services.web.mem_limit: "much" is not an amount'],
    ['stop_grace_period: soon', '4 services.web.stop_grace_period: "soon" is not a duration'],
    ['ports: ["8000-8002:80-81"]', 'expected the same number of host ports'],
    ['ports: [http]', '4 services.web.ports[0]: expected a port such as 80'],
    ['volumes: ["data:/data"]', '4 services.web.volumes[0]: data is not declared'],
    ['secrets: [a]', '4 services.web.secrets[0]: a is not declared'],
    [
      'depends_on: { web: { condition: service_completed_successfully } }',
      'depend on each other in a cycle: web -> web',
    ],
    ['networks: [back]', '4 services.web.networks[0]: back is not declared'],
    ['depends_on: [nothing]', '4 services.web.depends_on[0]: there is no service nothing'],
    ['healthcheck: { test: [curl] }', '4 services.web.healthcheck.test: expected [CMD'],
    ['pid: service:db', '4 services.web.pid: only the network can be shared'],
    ['dns: [nowhere]', '4 services.web.dns: expected an IP address'],
    ["command: it's", '4 services.web.command: has no closing'],
    [
      'x-tendril: { replcas: 2 }',
      '4 services.web.x-tendril.replcas: unknown field; did you mean replicas?',
    ],
  ])('%s', (lines, expected) => {
    const { problems } = web(lines);
    expect(problems).toEqual([expect.stringContaining(expected)]);
  });

  it.each([
    ['volumes: ["/srv:/srv:Z"]', 'sets no SELinux labels'],
    [
      'volumes: [{ type: bind, source: /a, target: /a, volume: { subpath: b } }]',
      'on a mount of type bind',
    ],
    ['deploy: { update_config: { parallelism: 2 } }', 'as in Docker Compose'],
    ['command: a | b', 'ends before "|", as in Docker Compose'],
    ['environment: { UMASK: 022 }', 'is 18, as in Docker Compose; write "022"'],
    ['ports: ["8000-8002:80"]', 'always uses the host port 8000'],
    ['volumes: ["./web.conf:/a"]', 'what the container writes to it is lost'],
    ['gpus: all', 'reserves one gpu'],
    ['logging: { driver: json-file }', 'each node keeps the output for `tendril logs`'],
  ])('only notes %s', (lines, expected) => {
    const { notes, problems } = web(lines);
    expect(problems).toEqual([]);
    expect(notes).toEqual([expect.stringContaining(expected)]);
  });
});
