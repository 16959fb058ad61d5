import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { HOST_PERMISSIONS, hostAccessOf } from '../../../core/access/host-access.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { COMPOSE_FIELDS } from './field-table.ts';
import { type Conversion, convert } from './testing/convert.ts';

const PROJECT = `
services:
  web: { image: web }
  db: { image: db, volumes: ["data:/data"], networks: [default, back], secrets: [key], configs: [motd] }
networks: { back: {} }
volumes: { data: {} }
secrets: { key: { file: a.env } }
configs: { motd: { file: a.env } }`;

const FILES = {
  'a.env': 'A="1"',
  'b.env': 'B=2',
  'sub/.env': 'TAG=3',
  'one.yaml': `services: { one: { image: "one:1\${B:-}\${TAG:-}" }, base: { image: a, user: b } }`,
  'two.yaml': 'services: { two: { image: two }, base: { image: a, user: c } }',
};

const gpu = `{ capabilities: [tpu], count: 2, device_ids: [a, b], driver: cdi, options: { a: b } }`;
const contents = `environment: TOKEN, external: true, file: b.env, labels: [a=b], name: other,
  template_driver: golang`;

/**
 * For each section: where it is in `PROJECT`, its contents without the field under test, and an
 * example of each field. `with` gives other contents for the fields that need them.
 */
interface SectionExamples {
  readonly at: string;
  readonly base?: string;
  readonly fields: string;
  readonly with?: Readonly<Record<string, string>>;
}

const EXAMPLES: Readonly<Record<string, SectionExamples>> = {
  '': {
    at: '',
    fields: `{ configs: { motd: { content: a } }, include: [one.yaml], models: { a: { model: b } },
      name: blog, networks: { back: { internal: true } }, secrets: { key: { file: b.env } },
      services: { a: { image: a } }, version: "3", volumes: { data: { name: a } } }`,
  },
  include: {
    at: 'include.0',
    base: '{ path: one.yaml }',
    fields: '{ env_file: b.env, path: two.yaml, project_directory: sub }',
  },
  'services.*': {
    at: 'services.web',
    fields: `{ annotations: [a=b], attach: true, blkio_config: { weight: 1 }, build: ., cap_add: [NET_ADMIN],
      cap_drop: [ALL], cgroup: host, cgroup_parent: a, command: a, configs: [motd], container_name: a,
      cpu_count: 1, cpu_percent: 1, cpu_period: 50000, cpu_quota: 50000, cpu_rt_period: 1,
      cpu_rt_runtime: 1, cpu_shares: 2048, cpus: 1, cpuset: "0", credential_spec: { file: a },
      depends_on: [db], deploy: { replicas: 2 }, develop: { watch: [] },
      device_cgroup_rules: ["c 1:* r"], devices: [/dev/a], dns: 192.0.2.1, dns_opt: [use-vc],
      dns_search: a, domainname: a, entrypoint: a, env_file: a.env, environment: [A=1], expose: [80],
      extends: { file: one.yaml, service: base }, external_links: [a], extra_hosts: ["a:192.0.2.1"],
      gpus: all, group_add: [a], healthcheck: { test: a }, hostname: a, image: a, init: true, ipc: host,
      isolation: a, label_file: a.env, labels: [a=b], links: [db], logging: { driver: a },
      mac_address: "02:42:ac:11:00:02", mem_limit: 1g, mem_reservation: 1g, mem_swappiness: 1,
      memswap_limit: 2g, models: [a], network_mode: host, networks: [back], oom_kill_disable: true,
      oom_score_adj: -500, pid: host, pids_limit: 9, platform: linux/arm64, ports: [80],
      post_start: [{ command: a }], pre_start: [{ command: a }], pre_stop: [{ command: a }],
      privileged: true, profiles: [a], provider: { type: a }, pull_policy: never,
      pull_refresh_after: 1h, read_only: true, restart: always, runtime: a, scale: 2, secrets: [key],
      security_opt: ["apparmor:unconfined"], shm_size: 1g, stdin_open: true, stop_grace_period: 1s,
      stop_signal: SIGINT, storage_opt: { size: 1G }, sysctls: [kernel.shmmax=1], tmpfs: /a, tty: true,
      ulimits: { memlock: -1 }, use_api_socket: true, user: a, userns_mode: host, uts: host,
      volumes: [/a], volumes_from: [db], working_dir: /a }`,
    with: {
      cpu_period: '{ image: web, cpu_quota: 10000 }',
      memswap_limit: '{ image: web, mem_limit: 1g }',
    },
  },
  'services.*.build': {
    at: 'services.web.build',
    base: '{ context: . }',
    fields: `{ additional_contexts: [a=b], args: [A=1], cache_from: [a], cache_to: [a], context: sub,
      dockerfile: a, dockerfile_inline: a, entitlements: [a], extra_hosts: [a=192.0.2.1], isolation: a,
      labels: [a=b], network: host, no_cache: true, no_cache_filter: [a], platforms: [a],
      privileged: true, provenance: true, pull: true, sbom: true, secrets: [key], shm_size: 1g,
      ssh: [default], tags: [a], target: a, ulimits: { nofile: 1 } }`,
  },
  'services.*.configs': {
    at: 'services.web.configs.0',
    base: '{ source: inline }',
    fields: '{ gid: "1", mode: "0400", source: motd, target: /a, uid: "1" }',
  },
  'services.*.depends_on.*': {
    at: 'services.web.depends_on.db',
    fields: '{ condition: service_healthy, required: false, restart: true }',
  },
  'services.*.deploy': {
    at: 'services.web.deploy',
    fields: `{ endpoint_mode: vip, labels: [a=b], mode: global, placement: { constraints: [a] },
      replicas: 2, resources: { limits: { cpus: 1 } }, restart_policy: { condition: any },
      rollback_config: { delay: 1s }, update_config: { order: start-first } }`,
  },
  'services.*.deploy.resources': {
    at: 'services.web.deploy.resources',
    fields: '{ limits: { cpus: 1 }, reservations: { cpus: 1 } }',
  },
  'services.*.deploy.resources.limits': {
    at: 'services.web.deploy.resources.limits',
    fields: '{ cpus: 1, memory: 1g, pids: 9 }',
  },
  'services.*.deploy.resources.reservations': {
    at: 'services.web.deploy.resources.reservations',
    fields: `{ cpus: 1, devices: [{ count: 1 }], memory: 1g,
      generic_resources: [{ discrete_resource_spec: { kind: a, value: 1 } }] }`,
  },
  'services.*.deploy.resources.reservations.devices': {
    at: 'services.web.deploy.resources.reservations.devices.0',
    base: '{ count: 0 }',
    fields: gpu,
    with: { capabilities: '{ count: 1 }' },
  },
  'services.*.deploy.resources.reservations.generic_resources': {
    at: 'services.web.deploy.resources.reservations.generic_resources.0',
    base: '{ discrete_resource_spec: { kind: a, value: 1 } }',
    fields: '{ discrete_resource_spec: { kind: a, value: 2 } }',
  },
  'services.*.deploy.resources.reservations.generic_resources.discrete_resource_spec': {
    at: 'services.web.deploy.resources.reservations.generic_resources.0.discrete_resource_spec',
    base: '{ kind: a, value: 1 }',
    fields: '{ kind: b, value: 2 }',
  },
  'services.*.deploy.restart_policy': {
    at: 'services.web.deploy.restart_policy',
    base: '{ condition: on-failure }',
    fields: '{ condition: any, delay: 5s, max_attempts: 2, window: 5s }',
  },
  'services.*.deploy.update_config': {
    at: 'services.web.deploy.update_config',
    fields: `{ delay: 1s, failure_action: pause, max_failure_ratio: 1, monitor: 1s, order: start-first,
      parallelism: 2 }`,
  },
  'services.*.devices': {
    at: 'services.web.devices.0',
    base: '{ source: /dev/a }',
    fields: '{ permissions: rw, source: /dev/b, target: /dev/c }',
    with: { permissions: '{ source: /dev/a, permissions: r }' },
  },
  'services.*.env_file': {
    at: 'services.web.env_file.0',
    base: '{ path: a.env }',
    fields: '{ format: raw, path: b.env, required: false }',
    with: { required: '{ path: missing.env }' },
  },
  'services.*.extends': {
    at: 'services.web.extends',
    base: '{ file: one.yaml, service: base }',
    fields: '{ file: two.yaml, service: one }',
  },
  'services.*.gpus': {
    at: 'services.web.gpus.0',
    base: '{ count: 0 }',
    fields: gpu,
    with: { capabilities: '{ count: 1 }' },
  },
  'services.*.healthcheck': {
    at: 'services.web.healthcheck',
    fields: `{ disable: true, interval: 1s, retries: 1, start_interval: 1s, start_period: 1s, test: a,
      timeout: 1s }`,
  },
  'services.*.networks.*': {
    at: 'services.web.networks.fixed',
    fields: `{ aliases: [a], driver_opts: { a: b }, gw_priority: 1, interface_name: a,
      ipv4_address: 10.9.0.2, ipv6_address: "fd00::2", link_local_ips: [169.254.0.1],
      mac_address: "02:42:ac:11:00:02", priority: 1 }`,
  },
  'services.*.ports': {
    at: 'services.web.ports.0',
    base: '{ target: 80 }',
    fields: `{ app_protocol: http, host_ip: 192.0.2.1, mode: host, name: a, protocol: udp,
      published: 80, target: 81 }`,
  },
  'services.*.secrets': {
    at: 'services.web.secrets.0',
    base: '{ source: key }',
    fields: '{ gid: "1", mode: "0400", source: token, target: a, uid: "1" }',
  },
  'services.*.ulimits.*': {
    at: 'services.web.ulimits.memlock',
    base: '{ soft: 1, hard: 2 }',
    fields: '{ hard: -1, soft: 2 }',
  },
  'services.*.volumes': {
    at: 'services.web.volumes.0',
    base: '{ type: volume, target: /a }',
    fields: `{ bind: { create_host_path: true }, consistency: cached, image: { subpath: a },
      read_only: true, source: /b, target: /b, tmpfs: { size: 1m }, type: tmpfs,
      volume: { nocopy: true } }`,
    with: {
      bind: '{ type: bind, source: /a, target: /a }',
      source: '{ type: bind, source: ./sub, target: /a }',
      tmpfs: '{ type: tmpfs, target: /a }',
    },
  },
  'services.*.volumes.bind': {
    at: 'services.host.volumes.0.bind',
    fields: '{ create_host_path: true, propagation: rshared, recursive: disabled, selinux: z }',
  },
  'services.*.volumes.tmpfs': {
    at: 'services.host.volumes.1.tmpfs',
    fields: '{ mode: "700", size: 1m }',
  },
  'services.*.volumes.volume': {
    at: 'services.host.volumes.2.volume',
    fields: '{ labels: { a: b }, nocopy: true, subpath: a }',
  },
  'networks.*': {
    at: 'networks.back',
    fields: `{ attachable: true, driver: macvlan, driver_opts: { a: b }, enable_ipv4: false,
      enable_ipv6: true, external: true, internal: true, ipam: { config: [{ subnet: 10.8.0.0/24 }] },
      labels: [a=b], name: a }`,
  },
  'networks.*.ipam': {
    at: 'networks.back.ipam',
    fields: '{ config: [{ subnet: 10.8.0.0/24 }], driver: a, options: { a: b } }',
  },
  'networks.*.ipam.config': {
    at: 'networks.back.ipam.config.0',
    base: '{ subnet: 10.8.0.0/24 }',
    fields: `{ aux_addresses: { a: 10.8.0.5 }, gateway: 10.8.0.9, ip_range: 10.8.0.0/25,
      subnet: 10.7.0.0/24 }`,
  },
  'volumes.*': {
    at: 'volumes.data',
    fields: `{ driver: a, driver_opts: { type: none, o: bind, device: /srv/a }, external: true,
      labels: [a=b], name: a }`,
  },
  'secrets.*': {
    at: 'secrets.key',
    fields: `{ driver: a, driver_opts: { a: b }, ${contents} }`,
    with: { environment: '{ environment: OTHER }', name: '{ external: true }' },
  },
  'configs.*': {
    at: 'configs.motd',
    fields: `{ content: a, ${contents} }`,
    with: {
      content: '{ content: b }',
      environment: '{ environment: OTHER }',
      name: '{ external: true }',
    },
  },
};

/** What the examples of some sections refer to. */
const SURROUNDINGS: Readonly<Record<string, string>> = {
  'configs.inline': '{ content: a }',
  'secrets.token': '{ environment: TOKEN }',
  'networks.fixed':
    '{ enable_ipv6: true, ipam: { config: [{ subnet: 10.9.0.0/24 }, { subnet: "fd00::/64" }] } }',
  'services.host': `{ image: a, volumes: [{ type: bind, source: /host, target: /a, read_only: true },
    { type: tmpfs, target: /b }, { type: volume, source: data, target: /c }] }`,
};

type Tree = Record<string, unknown>;

/** Returns the object at a dotted path, which it creates if needed, or replaces with `value`. */
function reach(root: Tree, path: string, value?: unknown): Tree {
  const keys = path === '' ? [] : path.split('.');
  return keys.reduce((parent, key, at) => {
    const isLast = at === keys.length - 1;
    if (isLast && value !== undefined) parent[key] = value;
    parent[key] ??= /^\d+$/.test(keys[at + 1] ?? '') ? [] : {};
    return parent[key] as Tree;
  }, root);
}

const project: Tree = parse(PROJECT);
for (const [path, text] of Object.entries(SURROUNDINGS)) reach(project, path, parse(text));

function run(root: Tree) {
  const text = stringify(root);
  const conversion = convert(text, FILES, { variables: { shell: { TOKEN: 'a', OTHER: 'b' } } });
  const { application, problems, specs } = conversion;
  const builds = application?.builds.map((build) => ({ ...build, place: null }));
  return { ...conversion, lines: text.split('\n'), result: { builds, problems, specs } };
}

function accessOf({ specs }: Conversion): Map<string, string> {
  const all = Object.values(specs)
    .filter((spec) => 'runtime' in spec)
    .flatMap((spec) => hostAccessOf(serviceSpecSchema.parse(spec)));
  return new Map(all.map((access) => [JSON.stringify(access), HOST_PERMISSIONS[access.kind]]));
}

it('has examples for exactly the sections of the table', () => {
  expect(Object.keys(EXAMPLES)).toEqual(Object.keys(COMPOSE_FIELDS));
});

describe.each(Object.entries(EXAMPLES))(
  'compose/nothing-dropped-silently: %j',
  (section, examples) => {
    const rules = COMPOSE_FIELDS[section] ?? {};
    const values: Tree = parse(examples.fields);
    const results = new Map<string | undefined, ReturnType<typeof run>>();

    it('has an example for each field', () => {
      expect(Object.keys(values).sort()).toEqual(Object.keys(rules).sort());
    });

    it.each([...Object.keys(rules), 'misspelt'])('%s', (name) => {
      const { access = 'harmless', treatment = 'refused' } = rules[name] ?? {};
      const root = structuredClone(project);
      const base = examples.with?.[name] ?? examples.base;
      const parent = reach(root, examples.at, base && parse(base));
      const before = results.get(base) ?? run(root);
      results.set(base, before);
      const isSection = section === '' && typeof parent[name] === 'object';
      parent[name] = isSection
        ? Object.assign({}, parent[name], values[name])
        : (values[name] ?? 1);
      const after = run(root);
      /** Whether one of the findings points to the line of the field, or of a field in it. */
      const isAtField = (findings: readonly string[]) =>
        findings.some((finding) => {
          const [, line, field = ''] = /^(\d+) (\S+):/.exec(finding) ?? [];
          const last = field.split('.').at(-1);
          return (
            field.split('.').includes(name) && after.lines[Number(line) - 1]?.includes(`${last}:`)
          );
        });

      if (treatment === 'refused') expect(after.problems).toSatisfy(isAtField);
      else if (treatment === 'noted') {
        expect(after.notes).toSatisfy(isAtField);
        expect(after.result).toEqual(before.result);
      } else if (!isAtField([...after.problems, ...after.notes]) || access !== 'harmless') {
        expect(after.problems).toEqual([]);
        expect(after.result).not.toEqual(before.result);
        const known = accessOf(before.application ? before : run(project));
        const added = [...accessOf(after)].filter(([what]) => !known.has(what));
        const permissions = [...new Set(added.map(([, permission]) => permission))];
        const path = section === '' ? name : `${section}.${name}`;
        // The class of a section is that of the fields in it.
        if (!(path in COMPOSE_FIELDS || `${path}.*` in COMPOSE_FIELDS) || access !== 'harmless')
          expect(permissions).toEqual(access === 'harmless' ? [] : [access]);
      }
    });
  },
);
