/** All benchmarks. The code of each is loaded when it runs. */
import type { Bench } from './bench.ts';
import type { Prerequisite } from './prerequisites.ts';

export interface BenchEntry {
  readonly name: string;
  readonly summary: string;
  /** Omitted if it runs only cores and logs. */
  readonly needs?: readonly Prerequisite[];
  readonly load: () => Promise<Bench>;
}

/** Real nodes isolate their instances, and their firewall rules are removed afterwards. */
const NODES = ['root', 'nft', 'setpriv'] as const;
const NETWORK = [...NODES, 'ip', 'nsenter'] as const;
const DOCKER = [...NETWORK, 'dockerd', 'docker', 'iptables', 'busybox'] as const;
const OPENSSH = ['/usr/sbin/sshd', 'ssh'] as const;

export const benches: readonly BenchEntry[] = [
  {
    name: 'footprint',
    needs: NODES,
    summary: 'memory, CPU time and disk writes of idle nodes',
    load: async () => (await import('./footprint.ts')).footprint,
  },
  {
    name: 'site-sessions',
    needs: NODES,
    summary: 'a root with 1,000 sites over TLS: joining, a rollout, idle cost and a restart',
    load: async () => (await import('./site-sessions.ts')).siteSessions,
  },
  {
    name: 'everyday',
    needs: [...NETWORK, 'busybox', 'runc', 'chromium-headless-shell'],
    summary:
      'commands, API routes and dashboard pages, with 2 or 1,000 sites and 3 or 200 services',
    load: async () => (await import('./everyday/everyday.ts')).everyday,
  },
  {
    name: 'handover',
    needs: [...NETWORK, 'chromium-headless-shell', '/usr/bin/python3'],
    summary: 'time until the client library and Chromium follow a move; preemption',
    load: async () => (await import('./handover.ts')).handover,
  },
  {
    name: 'peers',
    needs: [...DOCKER, 'crun', 'runc'],
    summary: 'the same work on Tendril, Swarm, Nomad and Kubernetes: starts, failures, memory',
    load: async () => (await import('./peers/peers.ts')).peers,
  },
  {
    name: 'pair',
    needs: ['root', 'ip', 'busybox', 'debootstrap', 'pg_ctlcluster', 'qemu-system-x86_64'],
    summary: 'failover of an emulated pair, lost sales and the cost of a commit, in 40 minutes',
    load: async () => (await import('./pair.ts')).pair,
  },
  {
    name: 'rollouts',
    needs: [...NODES, 'git'],
    summary: 'waves, windows, locks and plans in simulation; time from a Git webhook to a site',
    load: async () => (await import('./rollouts.ts')).rollouts,
  },
  {
    name: 'sites',
    needs: [...NODES, '/usr/bin/python3'],
    summary: 'downtime of updates at an offline site, and a root with 1,000 simulated sites',
    load: async () => (await import('./sites.ts')).sites,
  },
  {
    name: 'uplink',
    needs: [...NETWORK, 'sysctl'],
    summary: 'monthly traffic of idle sites and nodes behind NAT, in 50 minutes',
    load: async () => (await import('./uplink.ts')).uplink,
  },
  {
    name: 'box',
    needs: [...DOCKER, 'compose', 'crun', 'pg_ctlcluster'],
    summary: "a shop's box beside Docker: starts, releases, health checks and memory",
    load: async () => (await import('./box/box.ts')).box,
  },
  {
    name: 'projects',
    needs: [...NETWORK, 'busybox', 'runc'],
    summary: 'CPU time to apply a per-site project to 1,000 Sites, and to update 200 containers',
    load: async () => (await import('./projects.ts')).projects,
  },
  {
    name: 'scale',
    summary: 'load of each level of a tree with up to 100,000 nodes, on virtual time',
    load: async () => (await import('./scale.ts')).scale,
  },
  {
    name: 'cities',
    needs: NETWORK,
    summary: "VineIO's experiment in three cities: slow users, an overloaded machine, silence",
    load: async () => (await import('./cities.ts')).cities,
  },
  {
    name: 'two-cities',
    needs: NETWORK,
    summary: "VineIO's experiment in two cities: a new instance beside a slow user",
    load: async () => (await import('./two-cities.ts')).twoCities,
  },
  {
    name: 'trees',
    needs: NETWORK,
    summary: "VineIO's experiment in trees of switches: time to move users and to add instances",
    load: async () => (await import('./trees.ts')).trees,
  },
  {
    name: 'crowd',
    summary:
      'simulated: users who cross a city, lost machines, and the traffic of 10,000 instances',
    load: async () => (await import('./crowd.ts')).crowd,
  },
  {
    name: 'relay',
    needs: [...NETWORK, ...OPENSSH, 'haproxy', 'caddy', 'openssl'],
    summary: 'connections between services; OpenSSH and HAProxy for comparison',
    load: async () => (await import('./relay.ts')).relay,
  },
  {
    name: 'gossip',
    needs: NETWORK,
    summary:
      'members that find dead ones by gossip: time, false deaths (simulated); Serf for comparison',
    load: async () => (await import('./gossip.ts')).gossip,
  },
  {
    name: 'formation',
    needs: NODES,
    summary: 'time to form four clusters from twelve free nodes, and the cost of an idle member',
    load: async () => (await import('./formation.ts')).formation,
  },
  {
    name: 'steps',
    summary: 'the longest step of the core for each kind of input, with up to 10,000 nodes',
    load: async () => (await import('./steps/steps.ts')).steps,
  },
  {
    name: 'commit',
    summary:
      'committed placements per second over 10,000 children, with one and with three replicas',
    load: async () => (await import('./commit.ts')).commit,
  },
  {
    name: 'images',
    needs: [...DOCKER, 'docker-registry', 'skopeo', 'openssl', 'zstd', 'apt-get'],
    summary: 'images: bytes on the uplink for a start and for updates, beside docker pull',
    load: async () => (await import('./images.ts')).images,
  },
  {
    name: 'exec',
    needs: [...NETWORK, ...OPENSSH],
    summary: 'exec: time to the first prompt over three links of 20 ms; OpenSSH for comparison',
    load: async () => (await import('./exec.ts')).exec,
  },
  {
    name: 'volumes',
    needs: [...NETWORK, 'pg_ctlcluster', 'restic', 'rclone', 'rsync', 'curl'],
    summary: 'snapshots, a restore and a move of a 1 GB Postgres, beside restic and rsync',
    load: async () => (await import('./volumes/volumes.ts')).volumes,
  },
  {
    name: 'upgrade',
    needs: NODES,
    summary: 'an upgrade of 20 sites with three nodes each, over links of 10 Mbit/s',
    load: async () => (await import('./upgrade.ts')).upgrade,
  },
  {
    name: 'edgeio',
    needs: NODES,
    summary: "edgeIO's experiment: memory and cores of a cluster while nodes come and go",
    load: async () => (await import('./edgeio.ts')).edgeio,
  },
  {
    name: 'on-demand',
    needs: NODES,
    summary: "Messina's experiment: decisions of gateways with leadership on demand",
    load: async () => (await import('./on-demand.ts')).onDemand,
  },
  {
    name: 'failover',
    needs: ['etcd'],
    summary: 'time from the loss of the leader to the next commit; etcd for comparison',
    load: async () => (await import('./failover.ts')).failover,
  },
];
