/** Commands of docker, kubectl, nomad and k3s, and the command of Tendril that does the same. */
import { nearest } from '../core/base/nearest.ts';

const APPLY = 'tendril apply -f FILE --wait';
const PREVIEW = 'tendril diff -f FILE, or tendril apply -f FILE --dry-run';
const SERVICES = 'tendril get services';
const INSTANCES = 'tendril get instances';
const NODES = 'tendril get nodes';
const CONTEXTS = 'tendril context list';
const GO_BACK = 'tendril rollback SERVICE; the versions: tendril history SERVICE';
const TASKS =
  'tendril run -- COMMAND, or tendril apply -f FILE with kind: Task (docs/how-to/tasks.md)';
const JOIN =
  'tendril up --join https://HOST:7443 --token-file FILE; create the token with tendril token create';

const ELSEWHERE: Readonly<Record<string, string>> = {
  // Inspecting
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
  sites: 'tendril get sites',
  info: 'tendril status',
  inspect: 'tendril describe KIND NAME, or tendril get KIND NAME -o json',
  show: 'tendril describe KIND NAME',
  log: 'tendril logs NAME',
  explain: 'docs/reference/services.md explains all fields of a service',
  port: 'tendril get instances shows the address of each instance',
  // Declaring
  create: APPLY,
  deploy: APPLY,
  job: TASKS,
  jobs: TASKS,
  cron: TASKS,
  compose: 'tendril apply -f compose.yaml (docs/how-to/compose.md)',
  wait: APPLY,
  update: APPLY,
  edit: 'tendril get service NAME -o yaml > FILE, change it, then tendril apply -f FILE',
  label: 'for a service, change its file; for a node: tendril node label NAME KEY=VALUE',
  validate: PREVIEW,
  'secret create': 'tendril apply -f FILE, with kind: Secret (docs/how-to/settings.md)',
  // Changing
  kill: 'tendril stop NAME, or tendril delete service NAME',
  rm: 'tendril delete service NAME',
  remove: 'tendril delete service NAME; for a node: tendril node remove NAME',
  down: 'tendril delete -f FILE',
  destroy: 'tendril delete -f FILE',
  revert: GO_BACK,
  undo: GO_BACK,
  // Accessing instances
  ssh: 'tendril exec NAME -it -- sh',
  attach: 'tendril logs NAME -f',
  // Managing machines
  approve: 'tendril node approve MACHINE --name SITE',
  cordon: 'tendril node cordon NAME',
  uncordon: 'tendril node uncordon NAME',
  drain: 'tendril node drain NAME',
  join: JOIN,
  agent: JOIN,
  server: 'tendril up',
  config: CONTEXTS,
  contexts: CONTEXTS,
};

/** Subcommands of a command such as `node`. */
const BELOW_COMMAND: Readonly<Record<string, string>> = {
  ...forChildren('node'),
  ...forChildren('site'),
  ...forChildren('cluster'),
  'site approve': 'tendril node approve MACHINE --name SITE',
  'context current': CONTEXTS,
  'context get-contexts': CONTEXTS,
  'context use-context': 'tendril context use NAME',
  'context create': 'tendril context add NAME --server URL --token TOKEN',
  'context rm': 'tendril context delete NAME',
  'image rm': 'tendril image delete IMAGE',
  'artifact rm': 'tendril artifact delete NAME',
  'object rm': 'tendril object delete PATTERN',
  'volume list': 'tendril get volumes',
  'token rm': 'tendril token revoke ID',
  'token delete': 'tendril token revoke ID',
  'task ls': 'tendril get tasks, or tendril get runs',
};

function forChildren(kind: string): Record<string, string> {
  return Object.fromEntries([
    ...['inspect', 'describe', 'status'].map((word) => [
      `${kind} ${word}`,
      `tendril describe ${kind} NAME`,
    ]),
    ...['rm', 'delete'].map((word) => [`${kind} ${word}`, `tendril ${kind} remove NAME`]),
  ]);
}

/** Returns the Tendril equivalent of another tool's command, such as `ps` or `node ls`. */
export function translateCommand(words: string): string | undefined {
  return lookUp(ELSEWHERE, words) ?? lookUp(BELOW_COMMAND, words);
}

/** Like `translateCommand`, but for a mistyped word. */
export function translateSimilarCommand(word: string): string | undefined {
  return lookUp(ELSEWHERE, nearest(word, Object.keys(ELSEWHERE)) ?? '');
}

const USE_JQ = "use -o json with jq, for example: jq -r '.items[].name'";

/** Matched against the string that the parser quotes in its error. */
const FOREIGN_OPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^--sort-by/, "pipe the table through sort, or use -o json with jq '.items | sort_by(.name)'"],
  [/^(jsonpath|go-template|custom-columns|--format)/, USE_JQ],
  [/^--wait=false$/, 'use --no-wait for delete; other commands wait only with --wait'],
];

/**
 * Returns the Tendril equivalent of another tool's option. `error` is the parser's message about
 * the unknown option or value.
 */
export function translateOption(error: string): string | undefined {
  const [, quoted = ''] = /(?:unknown option|' argument) '([^']*)'/.exec(error) ?? [];
  return FOREIGN_OPTIONS.find(([pattern]) => pattern.test(quoted))?.[1];
}

const FOREIGN_KINDS: Readonly<Record<string, string>> = {
  pod: 'instances',
  po: 'instances',
  container: 'instances',
  alloc: 'instances',
  deployment: 'services',
  deploy: 'services',
  daemonset: 'services',
  statefulset: 'services',
  job: 'tasks',
  cronjob: 'tasks',
  configmap: 'configs',
  cm: 'configs',
  pv: 'volumes',
  pvc: 'volumes',
  machine: 'nodes',
  agent: 'nodes',
  member: 'nodes',
};

/** The Tendril kind that corresponds to a kind of another tool. */
export function translateKind(word: string): string | undefined {
  return lookUp(FOREIGN_KINDS, word.toLowerCase().replace(/s$/, ''));
}

function lookUp(table: Readonly<Record<string, string>>, key: string): string | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}
