/**
 * Every field of the Compose Specification, with what Tendril does with it and its class.
 *
 *  - compose/nothing-dropped-silently: Each field changes the result, gives a note, or is refused
 *    with its line. A field that is not in this table is refused.
 */
import type { Permission } from '../../../core/access/permissions.ts';
import { nearest } from '../../../core/base/nearest.ts';
import type { ComposeField } from './field.ts';

export interface FieldRule {
  /** The fields below a noted or refused field share its treatment. */
  readonly treatment: 'converted' | 'noted' | 'refused';
  /**
   * The permission that at least some values of the field need. The orchestrator enforces it on the
   * resulting spec, like that of any other manifest.
   */
  readonly access: 'harmless' | Extract<Permission, `host.${string}`>;
  readonly reason?: string;
  /** A value that asks for what Tendril does anyway, and so needs no note or error. */
  readonly usual?: string | undefined;
}

const harmless: FieldRule = { treatment: 'converted', access: 'harmless' };
const needs = (access: FieldRule['access']): FieldRule => ({ treatment: 'converted', access });
const noted = (why?: string, usual?: string): FieldRule => ({
  treatment: 'noted',
  access: 'harmless',
  reason: why === undefined ? 'has no effect' : `has no effect${why}`,
  usual,
});
const refused = (reason: string, access: FieldRule['access'], usual?: string): FieldRule => ({
  treatment: 'refused',
  access,
  reason: `is not supported: ${reason}`,
  usual,
});

const asInCompose = noted(', as in Docker Compose');
const onlyWindows = noted(' on Linux');
const ownName = noted(': the name comes from the application and the key in this file');
const onlyContainers = refused('Tendril runs only the services of a Compose file', 'harmless');
const hook = refused('make it part of the command, or a service that runs once', 'host.privileged');
const realTime = refused('set real-time priorities with ulimits.rtprio', 'host.kernel');
const contentsDriver = refused('use file or environment', 'harmless');
const buildOption = refused('build the image yourself, and name it in image', 'harmless');
const buildCache = noted(' on the image');

const gpuRequest = {
  capabilities: needs('host.devices'),
  count: needs('host.devices'),
  device_ids: needs('host.devices'),
  driver: noted(': the node chooses the driver', 'nvidia'),
  options: refused('the node chooses the options of the driver', 'host.devices'),
};

/**
 * The fields of each section. `*` stands for a name that the user chooses, and the items of a list
 * have the path of the list.
 */
export const COMPOSE_FIELDS: Readonly<Record<string, Readonly<Record<string, FieldRule>>>> = {
  '': {
    configs: harmless,
    include: harmless,
    models: onlyContainers,
    name: harmless,
    networks: harmless,
    secrets: harmless,
    services: harmless,
    version: asInCompose,
    volumes: harmless,
  },
  include: { env_file: harmless, path: harmless, project_directory: harmless },
  'services.*': {
    annotations: noted(),
    attach: noted(': see the output with `tendril logs`'),
    blkio_config: refused('disk throughput cannot be limited', 'host.kernel'),
    build: harmless,
    cap_add: needs('host.capabilities'),
    cap_drop: harmless,
    cgroup: needs('host.privileged'),
    cgroup_parent: refused('the node chooses the cgroup', 'host.privileged'),
    command: harmless,
    configs: harmless,
    container_name: harmless,
    cpu_count: onlyWindows,
    cpu_percent: onlyWindows,
    cpu_period: harmless,
    cpu_quota: harmless,
    cpu_rt_period: realTime,
    cpu_rt_runtime: realTime,
    cpu_shares: needs('host.kernel'),
    cpus: harmless,
    cpuset: harmless,
    credential_spec: onlyWindows,
    depends_on: harmless,
    deploy: harmless,
    develop: noted(': only `docker compose watch` uses it'),
    device_cgroup_rules: needs('host.devices'),
    devices: harmless,
    dns: harmless,
    dns_opt: harmless,
    dns_search: harmless,
    domainname: harmless,
    entrypoint: harmless,
    env_file: harmless,
    environment: harmless,
    expose: harmless,
    extends: harmless,
    external_links: refused('join an external network, and use the name there', 'host.network'),
    extra_hosts: harmless,
    gpus: harmless,
    group_add: harmless,
    healthcheck: harmless,
    hostname: harmless,
    image: harmless,
    init: harmless,
    ipc: needs('host.privileged'),
    isolation: onlyWindows,
    label_file: harmless,
    labels: harmless,
    links: harmless,
    logging: noted(': each node keeps the output for `tendril logs`'),
    mac_address: needs('host.network'),
    mem_limit: harmless,
    mem_reservation: harmless,
    mem_swappiness: noted(' with cgroup v2'),
    memswap_limit: harmless,
    models: onlyContainers,
    network_mode: needs('host.network'),
    networks: harmless,
    oom_kill_disable: noted(' with cgroup v2'),
    oom_score_adj: needs('host.kernel'),
    pid: needs('host.privileged'),
    pids_limit: harmless,
    platform: harmless,
    ports: harmless,
    post_start: hook,
    pre_start: hook,
    pre_stop: hook,
    privileged: needs('host.privileged'),
    profiles: harmless,
    provider: onlyContainers,
    pull_policy: harmless,
    pull_refresh_after: noted(': use pull_policy: always'),
    read_only: harmless,
    restart: harmless,
    runtime: needs('host.privileged'),
    scale: harmless,
    secrets: harmless,
    security_opt: needs('host.privileged'),
    shm_size: harmless,
    stdin_open: harmless,
    stop_grace_period: harmless,
    stop_signal: harmless,
    storage_opt: refused("the size of a container's own files cannot be limited", 'harmless'),
    sysctls: needs('host.kernel'),
    tmpfs: harmless,
    tty: harmless,
    ulimits: needs('host.kernel'),
    use_api_socket: refused('mount /var/run/docker.sock instead', 'host.mounts'),
    user: harmless,
    userns_mode: needs('host.privileged'),
    uts: needs('host.privileged'),
    volumes: harmless,
    volumes_from: harmless,
    working_dir: harmless,
  },
  'services.*.build': {
    additional_contexts: buildOption,
    args: harmless,
    cache_from: buildCache,
    cache_to: buildCache,
    context: harmless,
    dockerfile: harmless,
    dockerfile_inline: harmless,
    entitlements: buildOption,
    extra_hosts: harmless,
    isolation: onlyWindows,
    labels: harmless,
    network: harmless,
    no_cache: harmless,
    no_cache_filter: buildOption,
    platforms: noted(': the image is built for the architecture of the nodes'),
    privileged: buildOption,
    provenance: buildCache,
    pull: harmless,
    sbom: buildCache,
    secrets: buildOption,
    shm_size: harmless,
    ssh: buildOption,
    tags: noted(': the image gets only the name in image'),
    target: harmless,
    ulimits: buildOption,
  },
  'services.*.configs': {
    gid: harmless,
    mode: harmless,
    source: harmless,
    target: harmless,
    uid: harmless,
  },
  'services.*.depends_on.*': { condition: harmless, required: harmless, restart: harmless },
  'services.*.deploy': {
    endpoint_mode: asInCompose,
    labels: asInCompose,
    mode: harmless,
    placement: noted(', as in Docker Compose: use x-tendril.placement'),
    replicas: harmless,
    resources: harmless,
    restart_policy: harmless,
    rollback_config: asInCompose,
    update_config: harmless,
  },
  'services.*.deploy.resources': { limits: harmless, reservations: harmless },
  'services.*.deploy.resources.limits': { cpus: harmless, memory: harmless, pids: harmless },
  'services.*.deploy.resources.reservations': {
    cpus: harmless,
    devices: harmless,
    generic_resources: harmless,
    memory: harmless,
  },
  'services.*.deploy.resources.reservations.devices': gpuRequest,
  'services.*.deploy.resources.reservations.generic_resources': {
    discrete_resource_spec: harmless,
  },
  'services.*.deploy.resources.reservations.generic_resources.discrete_resource_spec': {
    kind: needs('host.devices'),
    value: harmless,
  },
  'services.*.deploy.restart_policy': {
    condition: harmless,
    delay: harmless,
    max_attempts: harmless,
    window: harmless,
  },
  'services.*.deploy.update_config': {
    delay: asInCompose,
    failure_action: asInCompose,
    max_failure_ratio: asInCompose,
    monitor: asInCompose,
    order: harmless,
    parallelism: asInCompose,
  },
  'services.*.devices': {
    permissions: needs('host.devices'),
    source: needs('host.devices'),
    target: harmless,
  },
  'services.*.env_file': { format: harmless, path: harmless, required: harmless },
  'services.*.extends': { file: harmless, service: harmless },
  'services.*.gpus': gpuRequest,
  'services.*.healthcheck': {
    disable: harmless,
    interval: harmless,
    retries: harmless,
    start_interval: harmless,
    start_period: harmless,
    test: harmless,
    timeout: harmless,
  },
  'services.*.networks.*': {
    aliases: harmless,
    driver_opts: refused('set driver_opts on the network', 'host.network'),
    gw_priority: refused('use priority', 'harmless', '0'),
    interface_name: refused('the engine names the interfaces', 'harmless'),
    ipv4_address: harmless,
    ipv6_address: harmless,
    link_local_ips: refused('use ipv4_address or ipv6_address', 'host.network'),
    mac_address: needs('host.network'),
    priority: harmless,
  },
  'services.*.ports': {
    app_protocol: asInCompose,
    host_ip: harmless,
    mode: noted(', as in Docker Compose', 'ingress'),
    name: harmless,
    protocol: harmless,
    published: needs('host.network'),
    target: harmless,
  },
  'services.*.secrets': {
    gid: harmless,
    mode: harmless,
    source: harmless,
    target: harmless,
    uid: harmless,
  },
  'services.*.ulimits.*': { hard: needs('host.kernel'), soft: harmless },
  'services.*.volumes': {
    bind: harmless,
    consistency: onlyWindows,
    image: refused('copy the files into a volume with a service that runs once', 'harmless'),
    read_only: harmless,
    source: needs('host.mounts'),
    target: harmless,
    tmpfs: harmless,
    type: harmless,
    volume: harmless,
  },
  'services.*.volumes.bind': {
    create_host_path: harmless,
    propagation: needs('host.mounts'),
    recursive: refused('mounts below the folder are always included', 'harmless', 'enabled'),
    selinux: noted(': Tendril sets no SELinux labels'),
  },
  'services.*.volumes.tmpfs': { mode: harmless, size: harmless },
  'services.*.volumes.volume': { labels: noted(), nocopy: harmless, subpath: harmless },
  'networks.*': {
    attachable: noted(' outside Docker Swarm'),
    driver: needs('host.network'),
    driver_opts: needs('host.network'),
    enable_ipv4: harmless,
    enable_ipv6: harmless,
    external: needs('host.network'),
    internal: harmless,
    ipam: harmless,
    labels: noted(),
    name: harmless,
  },
  'networks.*.ipam': {
    config: harmless,
    driver: refused("only the engine's own address management is", 'host.network', 'default'),
    options: refused("only the engine's own address management is", 'host.network'),
  },
  'networks.*.ipam.config': {
    aux_addresses: refused('keep addresses free with ip_range', 'harmless'),
    gateway: harmless,
    ip_range: harmless,
    subnet: needs('host.network'),
  },
  'volumes.*': {
    driver: refused('mount the storage on the node, and use its path', 'host.mounts', 'local'),
    driver_opts: needs('host.mounts'),
    external: refused("mount the Docker volume's folder, or remove external", 'host.mounts'),
    labels: noted(),
    name: ownName,
  },
  'secrets.*': {
    driver: contentsDriver,
    driver_opts: contentsDriver,
    environment: harmless,
    external: harmless,
    file: harmless,
    labels: noted(),
    name: harmless,
    template_driver: contentsDriver,
  },
  'configs.*': {
    content: harmless,
    environment: harmless,
    external: harmless,
    file: harmless,
    labels: noted(),
    name: harmless,
    template_driver: contentsDriver,
  },
};

/** Notes and refuses the fields of a section, and of the sections below it. */
export function checkFields(field: ComposeField, section: string): void {
  const rules = COMPOSE_FIELDS[section] ?? {};
  for (const [name, child] of field.entries()) {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
    if (rule === undefined) checkUnknown(name, child, section);
    else if (rule.treatment === 'converted')
      checkBelow(child, section ? `${section}.${name}` : name);
    else if (child.isBlank || child.value === rule.usual) continue;
    else if (rule.treatment === 'noted') child.note(rule.reason ?? '');
    else child.refuse(rule.reason ?? '');
  }
}

const EXTENSIBLE_SECTIONS = ['', 'services.*', 'services.*.volumes', 'volumes.*'];

function checkUnknown(name: string, field: ComposeField, section: string): void {
  if (name === 'x-tendril' && !EXTENSIBLE_SECTIONS.includes(section))
    field.refuse('belongs at the top of the file, or directly in a service, a volume or a mount');
  if (name !== 'x-tendril' && name.startsWith('x-') && nearest(name.slice(2), ['tendril']))
    field.note('is ignored; did you mean x-tendril?');
  if (name.startsWith('x-')) return;
  const similar = nearest(name, Object.keys(COMPOSE_FIELDS[section] ?? {}));
  field.refuse(similar === undefined ? 'unknown field' : `unknown field; did you mean ${similar}?`);
}

function checkBelow(field: ComposeField, path: string): void {
  if (Object.hasOwn(COMPOSE_FIELDS, path))
    for (const item of Array.isArray(field.value) ? field.items() : [field])
      checkFields(item, path);
  else if (Object.hasOwn(COMPOSE_FIELDS, `${path}.*`))
    // A ulimit may be a single number.
    for (const [, entry] of field.entries())
      if (!path.endsWith('.ulimits') || entry.value instanceof Map) checkFields(entry, `${path}.*`);
}
