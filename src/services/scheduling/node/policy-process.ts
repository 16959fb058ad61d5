/**
 * One process that runs a policy module (ADR 0035). It reads lines of JSON from its standard input,
 * and responds to each with one line. The module can write anything, so responses are not trusted.
 */

import { idRange } from '../../../adapters/native/linux/service-user.ts';
import { LimitedProcess } from '../../../adapters/shared/linux/limited-process.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';

/** An id that owns no files, for machines without a range of generated ids. */
const OVERFLOW_ID = 65_534;
const CPU_SECONDS = 60;

/**
 * The host program for the module. Its first input line is the source, and each further line is a
 * query. It switches user itself, because Node may be installed where only root can reach it.
 */
const HOST_PROGRAM = `
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
const id = Number(process.argv[1]);
if (process.getuid() === 0) {
  process.setgroups([]);
  process.setgid(id);
  process.setuid(id);
}
const reply = (answer) => writeFileSync(3, JSON.stringify(answer) + '\\n');
const portable = (score) => (score === null || Number.isFinite(score) ? score : String(score));
let score;
async function load(source) {
  const url = 'data:text/javascript,' + encodeURIComponent(source);
  score = (await import(url)).default;
  if (typeof score !== 'function') throw 'its default export is not a function';
  return {};
}
async function ask({ service, candidates }) {
  const scores = await score(service, candidates);
  if (scores?.constructor === Array || typeof scores !== 'object' || scores === null) return {};
  const entries = scores instanceof Map ? [...scores] : Object.entries(scores);
  return { scores: entries.map(([name, value]) => [String(name), portable(value)]) };
}
reply({});
for await (const line of createInterface({ input: process.stdin }))
  await (score ? ask : load)(JSON.parse(line)).then(reply, (error) =>
    reply({ error: String(error).replace(/data:text\\S*/g, 'the module') }));
process.exit();
`;

export interface PolicyProcessComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Enables Node's permission model, which denies access to files, child processes, threads and
 * native code. Throws a CodedError if the process cannot be started.
 */
export function startPolicyProcess({ clock, logger }: PolicyProcessComponents): LimitedProcess {
  const isStable = process.allowedNodeEnvironmentFlags.has('--permission');
  // Newer versions of Node also deny network access by default. Allow it, because a module may
  // query an HTTP service.
  const network = process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : [];
  return new LimitedProcess(clock, {
    args: [
      ...[isStable ? '--permission' : '--experimental-permission', ...network, '--no-warnings'],
      ...['--input-type=module', '-e', HOST_PROGRAM, String(idRange()?.first ?? OVERFLOW_ID)],
    ],
    memoryBytes: limits.policyModuleMemoryBytes,
    cpuSeconds: CPU_SECONDS,
    startMs: limits.policyModuleStartMs,
    timeoutMs: limits.policyModuleTimeoutMs,
    outputBytes: limits.policyModuleOutputBytes,
    onOutput: (output) => logger.debug({ output }, 'output of the policy module'),
  });
}
