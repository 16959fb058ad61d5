/** `tendril token rotate` */
import type { Command } from 'commander';
import { fetchCaHistory } from '../../../cli/api/ca-history.ts';
import { credentialFor } from '../../../cli/api/credential.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withClient } from '../../../cli/connect.ts';
import { changeConfig, loadConfig } from '../../../cli/context/config-file.ts';
import { chooseTarget, type OrchestratorTarget } from '../../../cli/context/target.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { CaHistory } from '../../../core/model/messages/join.ts';
import { isSiteToken, isTokenOfUser, parseToken } from '../../../core/model/token.ts';
import { describeRevocation } from '../../../core/model/views/describe-token.ts';
import { fingerprintOfCa, followRotations, lineageOf } from '../../../formats/pinned-ca.ts';

export function register(group: Command, shell: Shell): void {
  const rotate = group
    .command('rotate')
    .description(
      'Replaces the token that you are using, such as the first admin token, and revokes it. ' +
        'The new token is saved in the context, or printed if the old one came from elsewhere. ' +
        'It becomes the issuer of the tokens that the old one has created.',
    )
    .option('--leaked', 'revoke the tokens that the old one has created, instead of keeping them');
  addExamples(rotate, 'tendril token rotate').action(async (flags: { leaked?: boolean }) => {
    const target = await chooseTarget(shell, rotate.optsWithGlobals());
    const old = parseToken(target.token);
    if (!old.ok || isSiteToken(target.token) || !isIssuer(target))
      throw new CodedError(
        'invalid_request',
        'only a token can be rotated, and only at the orchestrator that created it',
      );
    const token = await withClient(shell, rotate, async (client) => {
      await pinCurrentCa(shell, client.transport);
      return (await client.createToken({ role: isTokenOfUser(target.token) ? 'user' : 'admin' }))
        .token;
    });
    if (!(await switchToken(shell, rotate, target, token)))
      shell.stdout.write(printable(`${token}\n`));
    const { revocation } = await withClient(shell, rotate, (client) =>
      client.revoke('token', old.value.id, flags.leaked ? {} : { rotate: 'true' }),
    );
    const lines = [
      `token/${old.value.id} revoked; replace it wherever you use it`,
      ...(revocation ? describeRevocation(revocation) : []),
    ];
    shell.stderr.write(printable(`${lines.join('\n  ')}\n`));
    if (!flags.leaked && (revocation?.kept.length ?? 0) > 1)
      shell.stderr.write('If you do not recognise one of these tokens, revoke it.\n');
  });
}

/**
 * Makes the command's next connections use a new token. Resolves to whether a context now has the
 * token. If not, print it before revoking the old one, or a lost response locks the operator out.
 */
export async function switchToken(
  shell: Shell,
  command: Command,
  target: OrchestratorTarget,
  token: string,
): Promise<boolean> {
  const secretOf = (text: string) => text.trim().split('.').at(-1);
  // A user's context must not turn into an administrator's.
  const isAlike = !target.freshToken && isTokenOfUser(token) === isTokenOfUser(target.token);
  const { contexts } = await loadConfig(shell);
  const names = contexts
    .filter((one) => isAlike && isIssuer(target) && secretOf(one.token) === secretOf(target.token))
    .map(({ name }) => name);
  if (names.length > 0) {
    await changeConfig(shell, (config) => ({
      ...config,
      contexts: config.contexts.map((one) => (names.includes(one.name) ? { ...one, token } : one)),
    }));
    shell.stderr.write(`The new token is saved in context ${names.join(', ')}.\n`);
  }
  for (let level: Command | null = command; level; level = level.parent)
    level.setOptionValue('token', token);
  return names.length > 0;
}

/** Whether the target created its token. A site gets a derived one, and must not replace it. */
function isIssuer({ caPem, cluster, site, token }: OrchestratorTarget): boolean {
  if (cluster?.length || site) return false;
  return caPem === null || (credentialFor(token, caPem)?.token ?? token) === token;
}

/** Makes the contexts of this orchestrator stop trusting its former CAs. */
export async function pinCurrentCa(shell: Shell, transport: ApiTransport): Promise<CaHistory> {
  const history = await fetchCaHistory(transport);
  const former = lineageOf(history).slice(0, -1);
  const isOutdated = ({ caPem }: { caPem: string }) =>
    former.includes(fingerprintOfCa(caPem) ?? '');
  if ((await loadConfig(shell)).contexts.some(isOutdated))
    await changeConfig(shell, (config) => ({
      ...config,
      contexts: config.contexts.map((one) =>
        isOutdated(one)
          ? { ...one, caPem: history.caPem, token: followRotations(one.token, history) }
          : one,
      ),
    }));
  return history;
}
