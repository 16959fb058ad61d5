import { describe, expect, it } from 'vitest';
import { convert } from './testing/convert.ts';

/** The spec of a service with these lines, from line 4. */
function web(lines: string, more = '') {
  const indented = lines.replace(/^/gm, '    ');
  const { notes, problems, specs } = convert(
    `services:\n  web:\n    image: web:1\n${indented}\n${more}`,
    {
      variables: { TOKEN: 's3cret' },
      files: new Map([
        ['web.env', 'A=file\nB=file\n'],
        ['raw.env', "# no\nC='$A'\n"],
        ['./key.pem', 'a key'],
        ['./web.conf', 'port 80'],
      ]),
    },
  );
  return { notes, problems, spec: specs['Service/web'], specs };
}

describe('fields', () => {
  it.each<[string, object]>([
    ['command: npm start "a b"', { command: ['npm', 'start', 'a b'] }],
    ['command: [sh, -c, "a && b"]', { command: ['sh', '-c', 'a && b'] }],
    ['entrypoint: /start.sh\nworking_dir: /app', { entrypoint: ['/start.sh'], workingDir: '/app' }],
    ['working_dir: ""', { workingDir: undefined }],
    ['volumes: ["/srv/a/../b:/app/../c"]', { mounts: [{ source: '/srv/b', target: '/c' }] }],
    ['entrypoint: []\ncommand:', { entrypoint: [], command: undefined }],
    ['environment: [A=b=c, TOKEN, NONE]', { env: { A: 'b=c', TOKEN: 's3cret' } }],
    ['environment: { A: 1, TOKEN: , C: true }', { env: { A: '1', TOKEN: 's3cret', C: 'true' } }],
    ['environment: { A: "$${node.name}" }', { env: { A: `$\${node.name}` } }],
    [
      'env_file: [web.env, { path: raw.env, format: raw }]\nenvironment: { B: own }',
      { env: { A: 'file', B: 'own', C: "'$A'" } },
    ],
    ['deploy: { replicas: 3 }', { replicas: 3 }],
    ['deploy: { mode: global }', { replicas: 'per-node' }],
    ['scale: 2', { replicas: 2 }],
    ['mem_limit: 1.5g\ncpus: 0.5', { resources: { cpu: 0.5, memory: 1.5 * 2 ** 30 } }],
    ['stop_grace_period: 1m30s', { stopGrace: 90_000 }],
    ['restart: always', { restart: {} }],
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
    [
      'network_mode: host\nexpose: [8123]',
      { hostNetwork: true, ports: [expect.not.objectContaining({ reach: 'services' })] },
    ],
    ['healthcheck: { disable: true }', { health: {} }],
    ['healthcheck: { test: [NONE] }', { health: {} }],
    [
      'healthcheck: { test: curl -f localhost || exit 1 }',
      {
        health: {
          readiness: {
            command: ['/bin/sh', '-c', 'curl -f localhost || exit 1'],
            interval: 30_000,
            timeout: 30_000,
            threshold: 3,
          },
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
        { name: 'tcp-80-81', hostPort: 81 },
      ],
    ],
  ])('ports: %s', (ports, expected) => {
    const { problems, spec } = web(`ports: ${ports}`);
    expect(problems).toEqual([]);
    expect(spec?.ports).toMatchObject(expected);
    expect(spec?.ports).toHaveLength(expected.length);
  });

  it('has only the ports of its program in the network of its node', () => {
    const { notes, spec } = web('network_mode: host\nports: ["81:80", "82:80"]');
    expect(spec).toMatchObject({ ports: [{ containerPort: 80, hostPort: 80 }] });
    expect(notes).toEqual([expect.stringContaining('port mappings are ignored')]);
  });

  it('has files, folders of the node, and volumes', () => {
    const { notes, problems, spec } = web(
      `volumes:
  - /srv/www:/www:ro
  - ./web.conf:/etc/web.conf:ro
  - ~/x:/x
  - { type: bind, source: /etc/ssl, target: /ssl, read_only: true }
  - { type: volume, source: Data_1, target: /data }`,
      'volumes: { Data_1: { driver: local } }',
    );
    expect(problems).toEqual([]);
    expect(notes).toHaveLength(1);
    expect(spec).toMatchObject({
      mounts: [
        { source: '/srv/www', target: '/www', readOnly: true },
        { source: '/home/ada/x', target: '/x', readOnly: false },
        { source: '/etc/ssl', target: '/ssl', readOnly: true },
      ],
      files: [{ path: '/etc/web.conf', text: 'port 80' }],
      volumes: [{ name: 'data-1', path: '/data' }],
    });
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
    expect(spec).not.toHaveProperty('update');
    expect(web(`${folder}\nscale: 2`).problems).toEqual([
      expect.stringContaining('several instances cannot write to /srv/db'),
    ]);
  });

  it('has secrets and configs as files', () => {
    const { notes, problems, specs } = web(
      `secrets: [api_token, { source: key, target: /etc/web/key.pem }]
configs: [{ source: web_conf, target: /etc/web.conf }, motd]`,
      `secrets: { api_token: { environment: TOKEN }, key: { file: ./key.pem } }
configs:
  web_conf: { content: "name = $\${node.name} $\${TOKEN}" }
  motd: { content: "hello \${TOKEN}" }`,
    );
    expect(problems).toEqual([]);
    expect(notes).toEqual(["4 services.web.secrets[1]: hides the image's files in /etc/web"]);
    expect(specs).toMatchObject({
      'Secret/api-token': { data: { api_token: 's3cret' } },
      'Secret/key-key-pem': { data: { 'key.pem': 'a key' } },
      'Config/web-conf-web-conf': { data: { 'web.conf': `name = $\${node.name} \${TOKEN}` } },
      'Config/motd': { data: { motd: 'hello s3cret' } },
      'Service/web': {
        secrets: [
          { name: 'api-token', folder: '/run/secrets' },
          { name: 'key-key-pem', folder: '/etc/web' },
        ],
        configs: [
          { name: 'web-conf-web-conf', folder: '/etc' },
          { name: 'motd', folder: '/' },
        ],
      },
    });
  });
});

describe('what cannot be honoured', () => {
  it.each([
    ['privileged: true', '4 services.web.privileged: use cap_add and devices'],
    ['network_mode: none', '4 services.web.network_mode: a container uses either its own network'],
    ['pull_policy: often', '4 services.web.pull_policy: expected always, missing or never'],
    ['tmpfs: /a:exec', '4 services.web.tmpfs: the option exec is not supported'],
    ['devices: ["/dev/a:b"]', '4 services.web.devices[0]: expected SOURCE'],
    ['extends: { service: base }', 'apply the output of `docker compose config` instead'],
    ['profiles: [debug]', '4 services.web.profiles: profiles are not supported'],
    ['comand: x', '4 services.web.comand: unknown field; did you mean command?'],
    ['command: a | b', '4 services.web.command: no shell interprets "|"'],
    ['restart: "no"', '4 services.web.restart: a program that exits is always restarted'],
    ['mem_limit: much', '4 services.web.mem_limit: "much" is not an amount'],
    ['stop_grace_period: soon', '4 services.web.stop_grace_period: "soon" is not a duration'],
    ['ports:\n  - "192.168.1.5:80:80"', '5 services.web.ports[0]: a port cannot be bound to'],
    ['ports: ["8000-8002:80"]', 'expected the same number of host ports'],
    ['ports: [http]', '4 services.web.ports[0]: expected a port such as 80'],
    ['volumes:\n  - /data', '5 services.web.volumes[0]: has no source'],
    ['volumes: ["data:/data"]', '4 services.web.volumes[0]: volume data is not declared'],
    ['secrets: [a]', '4 services.web.secrets[0]: a is not declared'],
    ['healthcheck: { interval: 5s }', '4 services.web.healthcheck.test: expected [CMD'],
    ['deploy:\n  placement: { constraints: [a] }', '5 services.web.deploy.placement: write a'],
    ['deploy:\n  mode: global-job', '5 services.web.deploy.mode: global-job is not supported'],
    ['depends_on: { web: { condition: service_completed_successfully } }', 'declare it as a task'],
    ['networks: [back]', '4 services.web.networks: back is not declared'],
    ['depends_on: [nothing]', '4 services.web.depends_on: there is no service nothing'],
  ])('%s', (lines, expected) => {
    const { problems } = web(lines);
    expect(problems).toEqual([expect.stringContaining(expected)]);
  });

  it('says what to do instead of building an image', () => {
    const { problems } = convert('services:\n  web:\n    build: .\n');
    expect(problems).toEqual([
      expect.stringContaining('3 services.web.build: Tendril does not build'),
    ]);
    const named = convert('services:\n  web:\n    build: .\n    image: me/web:1\n');
    expect(named.problems).toEqual([]);
    expect(named.notes).toEqual([expect.stringContaining('so that nodes can pull me/web:1')]);
  });

  it.each([
    ['volumes: ["/srv:/srv:Z"]', 'sets no SELinux labels'],
    ['volumes: [{ type: bind, source: /a, target: /a, bind: { propagation: rshared } }]', 'later'],
    ['volumes: [{ type: bind, source: /a, target: /a, volume: { subpath: b } }]', 'whole volume'],
    ['deploy: { update_config: { parallelism: 2 } }', 'one at a time'],
    ['labels: [a=b]', 'are set on the service, not on its containers'],
    ['container_name: web_1', 'only other services can reach the service by this name'],
    ['logging: { driver: json-file }', 'each node keeps the output for `tendril logs`'],
    ['restart: on-failure', 'even after exit code 0'],
    ['deploy: { resources: { reservations: { memory: 1g } } }', 'has no effect without a limit'],
  ])('only notes %s', (lines, expected) => {
    const { notes, problems } = web(lines);
    expect(problems).toEqual([]);
    expect(notes).toEqual([expect.stringContaining(expected)]);
  });
});
