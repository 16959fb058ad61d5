/**
 * The checks of `tendril doctor` for the connection to the orchestrator. They stop at the first
 * failure, because it would make the others fail too.
 */
import { stat } from 'node:fs/promises';
import { CodedError } from '../../core/model/errors.ts';
import { ApiClient } from '../api/api-client.ts';
import { ApiTransport } from '../api/transport.ts';
import { withoutReplicas } from '../commands/status.ts';
import { configPath } from '../context/config-file.ts';
import { type ConnectionFlags, chooseTarget, type OrchestratorTarget } from '../context/target.ts';
import { formatAge } from '../output/age.ts';
import type { Shell } from '../shell.ts';
import type { Check } from './check.ts';
import { checkGroup, isLeaderless } from './group-checks.ts';
import { checkPath } from './path-checks.ts';

const DAY_MS = 86_400_000;
/**
 * Certificates are renewed after two thirds of their lifetime, so if one expires this soon, several
 * renewal attempts have failed.
 */
const CERTIFICATE_WARN_MS = 14 * DAY_MS;
/**
 * A certificate that is valid for longer than this counts as never expiring. A voter's certificate
 * is valid until the year 9999.
 */
const NO_EXPIRY_MS = 1_000 * 365 * DAY_MS;
/**
 * Certificates tolerate a clock difference of 5 minutes, but even smaller ones make logs and tokens
 * confusing.
 */
const CLOCK_WARN_MS = 30_000;
const CLOCK_FAIL_MS = 5 * 60_000;

export async function checkConnection(shell: Shell, flags: ConnectionFlags): Promise<Check[]> {
  const checks: Check[] = [];
  let target: OrchestratorTarget;
  try {
    target = await chooseTarget(shell, flags);
  } catch (error) {
    return [failed('context', error)];
  }
  checks.push({ name: 'context', result: 'ok', finding: `${target.server} (${target.origin})` });
  checks.push(...(await checkConfigMode(shell)));

  const transport = new ApiTransport(target, shell.interrupted);
  const client = new ApiClient(transport);
  try {
    const started = shell.nowMs();
    const answer = await transport.json('GET', '/v1/ca');
    const tookMs = shell.nowMs() - started;
    checks.push({ name: 'reach', result: 'ok', finding: `responds in ${tookMs} ms` });
    checks.push(...checkClock(answer, started + tookMs / 2));
    if (transport.certificate)
      checks.push(checkExpiry(transport.certificate.notAfterMs - shell.nowMs()));
    const group = await client.group().catch(withoutReplicas);
    checks.push({ name: 'token', result: 'ok', finding: 'accepted' });
    if (group !== null && isLeaderless(group)) return [...checks, ...checkGroup(group)];
    const status = await client.status();
    if (status.group) checks.push(...checkGroup(status.group)); // the leader has the newest view
    checks.push({
      name: 'version',
      result: status.software === shell.software ? 'ok' : 'warn',
      finding: `orchestrator ${status.software}, this program ${shell.software}`,
      ...(status.software !== shell.software && {
        advice:
          'Upgrade the older one. Until then, only features that both versions support are available.',
      }),
    });
    const { parent } = status;
    if (parent && !parent.connected)
      checks.push({
        name: 'parent',
        result: 'warn',
        finding: `${parent.url} has not been connected for ${formatAge(shell.nowMs() - parent.sinceMs)}${parent.problem ? `: ${parent.problem}` : ''}`,
        advice:
          'Check the network between them. The site keeps running and reconnects automatically.',
      });
  } catch (error) {
    if (checks.some((check) => check.name === 'reach')) checks.push(failed('token', error));
    else checks.push(failed('reach', error), ...(await checkPath(target.server)));
  } finally {
    await client.close();
  }
  return checks;
}

async function checkConfigMode(shell: Shell): Promise<Check[]> {
  if (process.platform === 'win32') return []; // modes do not reflect its access control lists
  const path = configPath(shell);
  const found = await stat(path).catch(() => null);
  if (!found || (found.mode & 0o077) === 0) return [];
  return [
    {
      name: 'config',
      result: 'warn',
      finding: `other users can read the tokens in ${path}`,
      advice: `chmod 600 ${path}`,
    },
  ];
}

function checkClock(answer: unknown, middleMs: number): Check[] {
  const nowMs =
    typeof answer === 'object' && answer !== null && 'nowMs' in answer ? answer.nowMs : null;
  if (typeof nowMs !== 'number') return [];
  const offMs = Math.abs(nowMs - middleMs);
  const finding =
    offMs < 1_000
      ? 'the same as on the orchestrator'
      : `differs from the clock of the orchestrator by ${formatAge(offMs)}`;
  if (offMs < CLOCK_WARN_MS) return [{ name: 'clock', result: 'ok', finding }];
  return [
    {
      name: 'clock',
      result: offMs < CLOCK_FAIL_MS ? 'warn' : 'fail',
      finding,
      advice: 'Synchronise both clocks (NTP).',
    },
  ];
}

function checkExpiry(leftMs: number): Check {
  const expiry = leftMs > NO_EXPIRY_MS ? 'does not expire' : `expires in ${formatAge(leftMs)}`;
  const finding = `the certificate of the orchestrator ${expiry}`;
  if (leftMs > CERTIFICATE_WARN_MS) return { name: 'certificate', result: 'ok', finding };
  return {
    name: 'certificate',
    result: 'warn',
    finding,
    advice: 'The orchestrator should have renewed it. Check its log and restart it.',
  };
}

function failed(name: string, error: unknown): Check {
  if (!(error instanceof CodedError)) throw error;
  return { name, result: 'fail', finding: error.message, advice: error.hint };
}
