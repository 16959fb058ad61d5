/** Commands of docker, kubectl, nomad and k3s, and the command of Tendril that does the same. */

const APPLY = 'tendril apply -f FILE --wait';
const PREVIEW = 'tendril diff -f FILE, or tendril apply -f FILE --dry-run';
const STOP = 'tendril scale NAME 0, or tendril delete service NAME';
const SERVICES = 'tendril get services';
const INSTANCES = 'tendril get instances';
const NODES = 'tendril get nodes';
const CONTEXTS = 'tendril context list';
const GO_BACK = 'tendril rollback SERVICE; the versions: tendril history SERVICE';
const JOIN =
  'tendril up --join https://HOST:7443 --token-file FILE; create the token with tendril token create';

const ELSEWHERE: Readonly<Record<string, string>> = {
  // look
  ps: INSTANCES,
  pods: INSTANCES,
  instances: INSTANCES,
  alloc: INSTANCES,
  ls: SERVICES,
  list: SERVICES,
  service: SERVICES,
  services: SERVICES,
  nodes: NODES,
  members: NODES,
  clusters: 'tendril get clusters',
  stats: 'tendril top',
  info: 'tendril status',
  inspect: 'tendril describe KIND NAME, or tendril get KIND NAME -o json',
  show: 'tendril describe KIND NAME',
  log: 'tendril logs NAME',
  explain: 'docs/services.md explains all fields of a service',
  port: 'tendril get instances shows the address of each instance',
  // declare
  start: `${APPLY}; for a node: tendril up`,
  create: APPLY,
  deploy: APPLY,
  job: `${APPLY}; Tendril has no jobs: it restarts every program that ends`,
  wait: APPLY,
  rollout: `${APPLY}; then tendril history, rollback or restart SERVICE`,
  update: APPLY,
  edit: 'tendril get service NAME -o yaml > FILE, change it, then tendril apply -f FILE',
  set: 'change the file of the service, then tendril apply -f FILE',
  label: 'for a service, change its file; for a node: tendril up --label KEY=VALUE',
  plan: PREVIEW,
  validate: PREVIEW,
  secret: 'tendril apply -f FILE, with kind: Secret (docs/secrets.md)',
  volume: 'tendril get volumes; services declare them in spec.volumes (docs/volumes.md)',
  // change
  stop: STOP,
  kill: STOP,
  rm: 'tendril delete service NAME',
  remove: 'tendril delete service NAME; for a node: tendril node remove NAME',
  down: 'tendril delete -f FILE',
  destroy: 'tendril delete -f FILE',
  revert: GO_BACK,
  undo: GO_BACK,
  // reach into
  ssh: 'tendril exec NAME -it -- sh',
  attach: 'tendril logs NAME -f',
  // machines
  cordon: 'tendril node cordon NAME',
  uncordon: 'tendril node uncordon NAME',
  drain: 'tendril node drain NAME',
  join: JOIN,
  agent: JOIN,
  server: 'tendril up',
  config: CONTEXTS,
  contexts: CONTEXTS,
  login: CONTEXTS,
  backup: 'docs/operations.md explains how to back up a data directory',
};

export function commandElsewhere(word: string): string | undefined {
  return Object.hasOwn(ELSEWHERE, word) ? ELSEWHERE[word] : undefined;
}

const KINDS_ELSEWHERE: Readonly<Record<string, string>> = {
  ...{ pod: 'instances', container: 'instances', alloc: 'instances' },
  ...{
    deployment: 'services',
    deploy: 'services',
    daemonset: 'services',
    statefulset: 'services',
    job: 'services',
  },
  ...{ machine: 'nodes', agent: 'nodes', member: 'nodes' },
};

/** The kind in Tendril for a kind of another tool. */
export function kindElsewhere(word: string): string | undefined {
  const singular = word.toLowerCase().replace(/s$/, '');
  return Object.hasOwn(KINDS_ELSEWHERE, singular) ? KINDS_ELSEWHERE[singular] : undefined;
}
