/** The fields of a service that depend on nothing else in the file. */
import { parseDurationMs } from '../../core/base/duration.ts';
import { parseBinaryBytes } from './binary-bytes.ts';
import type { Place } from './place.ts';
import type { ComposeService, DeploySection, HealthCheck } from './schema.ts';
import { splitWords } from './split-words.ts';

export function commandOf(
  value: string | string[] | undefined,
  place: Place,
): string[] | undefined {
  if (typeof value !== 'string') return value;
  const words = splitWords(value);
  if (!('problem' in words)) return [...words];
  place.refuse(words.problem);
  return undefined;
}

/** Returns milliseconds, or undefined if there is no duration. */
function durationOf(text: string | undefined, place: Place): number | undefined {
  if (text === undefined) return undefined;
  const ms = parseDurationMs(text);
  if (ms === null) place.refuse(`"${text}" is not a duration such as 500ms, 10s or 1m30s`);
  return ms ?? undefined;
}

/** The defaults of Docker. */
const CHECK = { interval: 30_000, timeout: 30_000, threshold: 3 };

/**
 * Converts a Compose health check to a readiness check, because Docker only reports an unhealthy
 * container and does not restart it. Failures before the first success never count, so
 * `start_period` needs no equivalent.
 */
export function healthOf(check: HealthCheck | undefined, place: Place): object {
  if (check === undefined || check.disable) return {};
  const { test, retries } = check;
  const [kind, ...words] = typeof test === 'string' ? ['CMD-SHELL', test] : (test ?? []);
  if (kind === 'NONE') return {};
  if ((kind !== 'CMD' && kind !== 'CMD-SHELL') || words.length === 0) {
    place.at('test').refuse('expected [CMD, PROGRAM, ...] or [CMD-SHELL, "..."]');
    return {};
  }
  return {
    readiness: {
      command: kind === 'CMD' ? words : ['/bin/sh', '-c', ...words],
      interval: durationOf(check.interval, place.at('interval')) ?? CHECK.interval,
      timeout: durationOf(check.timeout, place.at('timeout')) ?? CHECK.timeout,
      threshold: retries ?? CHECK.threshold,
    },
  };
}

export function pullPolicyOf({ pull_policy: policy }: ComposeService, place: Place): object {
  const at = place.at('pull_policy');
  if (policy === 'always' || policy === 'never') return { imagePullPolicy: policy };
  if (policy === 'missing' || policy === 'if_not_present') return { imagePullPolicy: 'if-missing' };
  if (/^(build|refresh|daily|weekly|every_.+)$/.test(policy ?? ''))
    at.note('has no effect: only always, missing and never are supported');
  else if (policy !== undefined) at.refuse('expected always, missing or never');
  return {};
}

/**
 * Converts `deploy.update_config`. `isStateful` means that the service has a volume or a writable
 * host folder, in which case the old instance always stops first.
 */
export function updateOf({ deploy }: ComposeService, isStateful: boolean, place: Place): object {
  const { order } = deploy.update_config ?? {};
  if (order === undefined) return {};
  if (order === 'stop-first' || !isStateful) return { update: { order } };
  place
    .at('deploy', 'update_config', 'order')
    .note('has no effect: with a volume or a writable host folder, the old instance stops first');
  return {};
}

export function replicasOf({ deploy, scale }: ComposeService, place: Place): number | 'per-node' {
  const { mode = 'replicated', replicas } = deploy;
  if (mode === 'global') return 'per-node';
  if (mode !== 'replicated')
    place
      .at('deploy', 'mode')
      .refuse(`${mode} is not supported: for a program that runs to completion, declare a task`);
  return replicas ?? scale ?? 1;
}

/**
 * Converts the CPU and memory settings. Without a limit, a container can use all CPU and memory, as
 * in Docker. A limit also acts as a reservation.
 */
export function resourcesOf(service: ComposeService, place: Place): object {
  const { limits = {}, reservations = {} } = service.deploy.resources ?? {};
  const at = place.at('deploy', 'resources');
  for (const name of ['cpus', 'memory'] as const)
    if (reservations[name] !== undefined && limits[name] === undefined)
      at.at('reservations', name).note(
        'has no effect without a limit, because the limit is the reservation',
      );
  const [written, memoryPlace] =
    limits.memory === undefined
      ? [service.mem_limit, place.at('mem_limit')]
      : [limits.memory, at.at('limits', 'memory')];
  const memory = written === undefined ? undefined : parseBinaryBytes(written);
  if (memory === null) memoryPlace.refuse(`"${written}" is not an amount such as 512m or 1g`);
  return { cpu: limits.cpus ?? service.cpus ?? 0, ...(memory && { memory }) };
}

const RESTARTED = 'a program that exits is always restarted';
const USE_TASK = `${RESTARTED}: if it should run once, declare a task`;

/**
 * Converts the restart policy. Tendril restarts every program that exits, so a policy that never
 * restarts is refused.
 */
export function restartOf({ deploy, restart }: ComposeService, place: Place): object {
  const policy: NonNullable<DeploySection['restart_policy']> = deploy.restart_policy ?? {};
  const at = place.at('deploy', 'restart_policy');
  const [condition, conditionPlace] =
    policy.condition === undefined
      ? [restart, place.at('restart')]
      : [policy.condition, at.at('condition')];
  if (condition === 'no' || condition === 'none') conditionPlace.refuse(USE_TASK);
  else if (condition?.startsWith('on-failure'))
    conditionPlace.note(`${RESTARTED}, even after exit code 0`);
  else if (condition !== undefined && !['always', 'any', 'unless-stopped'].includes(condition))
    conditionPlace.refuse('expected always, unless-stopped or on-failure');
  if (policy.max_attempts !== undefined) at.at('max_attempts').note(`has no effect: ${RESTARTED}`);
  const backoff = durationOf(policy.delay, at.at('delay'));
  const resetAfter = durationOf(policy.window, at.at('window'));
  return {
    ...(backoff !== undefined && { backoff }),
    ...(resetAfter !== undefined && { resetAfter }),
  };
}

export function stopGraceOf({ stop_grace_period: text }: ComposeService, place: Place): object {
  const stopGrace = durationOf(text, place.at('stop_grace_period'));
  return stopGrace === undefined ? {} : { stopGrace };
}
