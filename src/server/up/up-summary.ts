/** What `tendril up` shows at a terminal once the node runs, and the context that it writes. */

import { certificateFingerprint } from '../../adapters/tls/fingerprint.ts';
import { saveContext } from '../../cli/context/config-file.ts';
import type { Shell } from '../../cli/shell.ts';
import { CodedError } from '../../core/model/errors.ts';
import { defaultClientId } from '../../core/model/oidc.ts';
import type { Logger } from '../../ports/logger.ts';
import { warningsOf } from '../worker/agent.ts';
import type { RunningNode } from './up.ts';

/** Human-readable lines that describe what is running and where. */
export function describeNode({
  profile,
  api,
  isRefused,
  directory,
  runtimes,
}: RunningNode): string[] {
  const { name, parent, group, works } = profile;
  const andWorker = works ? ' and worker' : '';
  const lines = [''];
  if (api) {
    const role = group
      ? `a replica of ${group.name}`
      : parent
        ? `a site of ${parent.name}`
        : 'root';
    lines.push(`  ${name} is up: ${role}${andWorker}.`, `  API         ${api.url}`);
  } else if (isRefused)
    lines.push(
      `  ${name} is no longer a member of ${parent?.name} and gets no work: see the error above.`,
    );
  else {
    const role = parent?.isFree ? 'free node' : 'worker';
    lines.push(`  ${name} is up: a ${role} of ${parent?.name} at ${parent?.url}.`);
  }
  lines.push(`  data        ${directory}`);
  if (api && profile.policyModule) lines.push(`  scheduler   ${profile.policyModule}`);
  if (api && profile.oidc) {
    const { clientId = defaultClientId(api.firstFingerprint) } = profile.oidc;
    const fingerprint = certificateFingerprint(api.caPem);
    lines.push(
      `  client id   ${clientId}`,
      `  users       tendril login --server ${api.url} \\`,
      `                --issuer ${profile.oidc.issuer} --fingerprint \\`,
      `                ${fingerprint}${clientId === defaultClientId(fingerprint) ? '' : ` --client-id ${clientId}`}`,
    );
  }
  const available = runtimes.filter((runtime) => runtime.available);
  if (available.length > 0) {
    lines.push(`  runs        ${available.map((runtime) => runtime.name).join(', ')}`);
    for (const runtime of runtimes)
      if (!runtime.available) lines.push(`  without     ${runtime.name}: ${runtime.detail}`);
  }
  lines.push(...warningsOf(runtimes).map((warning) => `  warning     ${warning}`));
  return lines;
}

export function describeContext(context: string): string[] {
  return [
    context === ''
      ? '  context     could not be written: see the log'
      : `  context     ${context}, for the CLI`,
    '',
    '  Next:',
    '    tendril status',
    '    tendril apply -f SERVICE.yaml --wait',
    '    tendril token create --role worker    # then join another machine: tendril up --join',
  ];
}

/**
 * Writes the context with which the CLI reaches this orchestrator, and returns its name. Returns an
 * empty string on failure, because the orchestrator also runs without a context.
 */
export async function writeContext(
  { profile, api, firstStart }: RunningNode,
  name: string,
  shell: Shell,
  logger: Logger,
): Promise<string> {
  if (api === null || api.token === null) return '';
  const context = { name, server: api.url, token: api.token, caPem: api.caPem };
  // Only a root makes its context current, so that a cluster on the same machine does not displace
  // it.
  const makeCurrent = firstStart && profile.parent === null;
  try {
    await saveContext(context, { makeCurrent }, { env: shell.env, home: shell.home });
    return name;
  } catch (error) {
    const details = error instanceof CodedError ? error.details.map(({ message }) => message) : [];
    logger.warn({ problem: (error as Error).message, details }, 'cannot write the CLI context');
    return '';
  }
}
