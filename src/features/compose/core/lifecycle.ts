/** How many instances of a service run, in which order they start, and when they restart. */
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';
import { describeCycle } from './load-project.ts';
import { findNetworkOwner } from './networks.ts';

/** Docker's time between the stop signal and SIGKILL. */
const STOP_GRACE_MS = 10_000;

export function convertLifecycle(draft: ManifestDraft, application: ApplicationDraft): void {
  const grace = draft.field.at('stop_grace_period');
  draft.set('stopGrace', grace.durationMs() ?? STOP_GRACE_MS, grace);
  convertReplicas(draft, application);
  convertRestart(draft);
  convertHealth(draft);
}

function convertReplicas(draft: ManifestDraft, { isSpread }: ApplicationDraft): void {
  const count = draft.field.at('deploy', 'replicas').or(draft.field.at('scale'));
  const mode = draft.field.at('deploy', 'mode');
  draft.set('replicas', count.number() ?? 1, count);
  if (mode.word() === 'global' && isSpread) draft.set('replicas', 'per-node', mode);
  else if ((mode.word() ?? 'replicated') !== 'replicated')
    mode.note('has no effect, as in Docker Compose; global needs x-tendril.spread');
}

const POLICIES = { no: 'never', none: 'never', 'on-failure': 'on-failure', always: 'always' };

function convertRestart(draft: ManifestDraft): void {
  const short = draft.field.at('restart');
  const long = draft.field.at('deploy', 'restart_policy');
  const [name = 'no', attempts] = short.word()?.split(':') ?? [];
  const condition = long.isSet ? long.at('condition').or(long.with('any')) : short.with(name);
  const policy = condition.choice({ ...POLICIES, any: 'always', 'unless-stopped': 'always' });
  const most = long.isSet ? long.at('max_attempts') : short.with(attempts ?? null);
  draft.set('restart.policy', policy, condition);
  if (policy === 'on-failure') draft.set('restart.maxAttempts', most.number() || undefined, most);
  else if (most.isSet) most.note('has no effect: only on-failure has a number of attempts');
  draft.set('restart.backoff', long.at('delay').durationMs(), long.at('delay'));
  draft.set('restart.resetAfter', long.at('window').durationMs(), long.at('window'));
}

const CHECK_DURATIONS = {
  interval: 'interval',
  timeout: 'timeout',
  start_period: 'startPeriod',
  start_interval: 'startInterval',
};

/** Without `healthcheck`, the image's own check applies, and no port has to be open. */
function convertHealth(draft: ManifestDraft): void {
  const check = draft.field.at('healthcheck');
  const test = check.at('test');
  const words =
    typeof test.value === 'string'
      ? ['CMD-SHELL', test.value]
      : test.items().map((item) => item.text() ?? '');
  if (check.at('disable').flag() || words[0] === 'NONE') {
    draft.set('health.engine', { disable: true }, check);
    return;
  }
  draft.set('health.engine', {}, check);
  if (words.length > 0) draft.set('health.engine.test', words, test);
  // As in Docker, 0 stands for the value of the image.
  for (const [compose, spec] of Object.entries(CHECK_DURATIONS))
    draft.set(
      `health.engine.${spec}`,
      check.at(compose).durationMs() || undefined,
      check.at(compose),
    );
  draft.set(
    'health.engine.retries',
    check.at('retries').number() || undefined,
    check.at('retries'),
  );
}

/** Like Compose, stops the old container first, unless the file asks otherwise. */
export function convertUpdate(draft: ManifestDraft, hasState: boolean): void {
  const order = draft.field.at('deploy', 'update_config', 'order');
  const startsFirst = order.choice({ 'start-first': true, 'stop-first': false });
  if (startsFirst && hasState)
    order.note('has no effect: with a volume or a writable folder, the old instance stops first');
  draft.set('update.order', startsFirst && !hasState ? 'start-first' : 'stop-first', order);
}

const CONDITIONS = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
};

/** The services that must start first, including those that other fields imply. */
function findDependencies(
  draft: ManifestDraft,
  application: ApplicationDraft,
): Map<string, ComposeField> {
  const service = draft.field;
  const found = new Map<string, ComposeField>();
  const imply = (key: string | undefined, field: ComposeField, restart: boolean) =>
    key !== undefined && found.set(key, field.withEntries({ restart: String(restart) }));
  for (const item of service.at('volumes_from').items())
    if (!item.word()?.startsWith('container:')) imply(item.word()?.split(':')[0], item, false);
  for (const item of service.at('links').items()) imply(item.word()?.split(':')[0], item, true);
  imply(findNetworkOwner(service, application), service.at('network_mode'), true);
  for (const [key, field] of service.at('depends_on').entries())
    if (application.services.has(key) || field.at('required').flag() !== false)
      found.set(key, field);
  return found;
}

/** Sets `dependsOn` for all services. Stops the conversion at a cycle. */
export function convertDependencies(application: ApplicationDraft): void {
  const done = new Set<string>();
  const visit = (key: string, draft: ManifestDraft, chain: readonly string[]) => {
    if (done.has(key)) return;
    for (const [name, field] of findDependencies(draft, application)) {
      if (chain.includes(name))
        field.stop(`services depend on each other in a cycle: ${describeCycle(chain, name)}`);
      const other = application.findService(name, field);
      if (other === undefined) continue;
      visit(name, other, [...chain, name]);
      if (application.isSpread)
        field.note('has no effect with x-tendril.spread: all services start at the same time');
      else if (other.get('replicas') !== 0)
        draft.add('dependsOn', readDependency(other, field), field);
    }
    done.add(key);
  };
  for (const [key, draft] of application.services) visit(key, draft, [key]);
}

function readDependency(other: ManifestDraft, field: ComposeField): object {
  return {
    service: other.name,
    condition: field.at('condition').choice(CONDITIONS) ?? 'started',
    required: field.at('required').flag() === false ? false : undefined,
    restart: field.at('restart').flag() || undefined,
  };
}
