/** `tendril login` */
import { type Command, InvalidArgumentError } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import { caResponseSchema } from '../../core/model/messages/join.ts';
import { oidcClientSchema } from '../../core/model/oidc.ts';
import { accept } from '../api/accept.ts';
import { ApiTransport } from '../api/transport.ts';
import { CONTEXT_NAME_LENGTH, loadConfig, saveContext } from '../context/config-file.ts';
import { signIn } from '../context/login.ts';
import { chooseTarget, type OrchestratorTarget } from '../context/target.ts';
import { HintedError } from '../hinted-error.ts';
import { addExamples } from '../options.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const login = program
    .command('login')
    .description(
      'Signs you in at the identity provider of an orchestrator, and selects a context with this login.\n\n' +
        'The first time, give --server, and --fingerprint or --ca. Commands renew the login by themselves.',
    )
    .argument('[name]', 'name of the context (default: the present login, or the host)')
    .option('--fingerprint <HASH>', 'hash of the CA, as `tendril up` shows it', parseFingerprint);
  addExamples(
    login,
    'tendril login --server hq.example.org --fingerprint "$(cat fingerprint)"',
    'tendril login',
  ).action(async (given: string | undefined, flags: { fingerprint?: string }, called: Command) => {
    const target = anonymous(
      await chooseTarget(shell, { ...called.optsWithGlobals(), token: '' }),
      flags,
    );
    const name = await chooseName(shell, given, target);
    const { caPem, client } = await askOrchestrator(shell, target);
    await checkAudience(shell, name, caPem, client);
    const { cluster = [], namespace, server } = target;
    const place = { server, caPem, ...(cluster.length > 0 && { cluster: cluster.join('/') }) };
    const context = { name, namespace, ...place, ...(await signIn(shell, client)) };
    await saveContext(context, { makeCurrent: true }, shell);
    shell.stdout.write(`signed in; now using context ${name}\n`);
  });
}

function parseFingerprint(text: string): string {
  if (/^[0-9a-f]{64}$/.test(text)) return text;
  throw new InvalidArgumentError('Expected 64 hexadecimal digits.');
}

/** The present token may be that of another orchestrator, or may have expired. */
function anonymous(
  target: OrchestratorTarget,
  { fingerprint }: { readonly fingerprint?: string },
): OrchestratorTarget {
  const withoutToken = { ...target, token: '', freshToken: undefined };
  if (fingerprint !== undefined)
    return { ...withoutToken, caPem: null, caFingerprint: fingerprint };
  if (target.caPem !== null) return withoutToken;
  const hint = 'Give --fingerprint or --ca. `tendril up` shows the fingerprint to its operator.';
  throw new HintedError('invalid_request', `the CA of ${target.server} is not known`, [], hint);
}

/** A context with a token of tendril is not replaced: it may have the only copy of this token. */
async function chooseName(
  shell: Shell,
  given: string | undefined,
  target: OrchestratorTarget,
): Promise<string> {
  const { contexts } = await loadConfig(shell);
  const present = contexts.find(({ login, name }) => login && name === target.context);
  const name = given ?? present?.name ?? new URL(target.server).hostname;
  if (name.length === 0 || name.length > CONTEXT_NAME_LENGTH)
    throw new CodedError('invalid_request', `a name has 1 to ${CONTEXT_NAME_LENGTH} characters`);
  if (!contexts.some((context) => context.name === name && !context.login)) return name;
  const hint = 'Choose another name: tendril login NAME';
  throw new HintedError('conflict', `context ${name} has a token of its own`, [], hint);
}

/** A site that names the client id of the root would get ID tokens that the root accepts. */
async function checkAudience(
  shell: Shell,
  name: string,
  caPem: string,
  { clientId, issuer }: { readonly clientId: string; readonly issuer: string },
): Promise<void> {
  const other = (await loadConfig(shell)).contexts.find(
    ({ login, ...context }) =>
      login?.issuer === issuer &&
      login.clientId === clientId &&
      context.name !== name &&
      context.caPem !== caPem,
  );
  if (!other) return;
  const what = `context ${other.name} uses the client id ${clientId} for another orchestrator, which would accept the same login`;
  const hint = 'Give each orchestrator its own --oidc-client-id, or reach a site with --cluster.';
  throw new HintedError('conflict', what, [], hint);
}

async function askOrchestrator(shell: Shell, target: OrchestratorTarget) {
  const transport = new ApiTransport({ ...target, cluster: [] }, shell.interrupted);
  try {
    const { caPem } = accept(caResponseSchema, await transport.json('GET', '/v1/ca'));
    return { caPem, client: accept(oidcClientSchema, await transport.json('GET', '/v1/login')) };
  } catch (error) {
    if (error instanceof CodedError && error.code === 'wrong_ca') {
      const what = `${target.server} has a CA with another fingerprint`;
      throw new HintedError(
        'certificate_refused',
        what,
        [],
        'Check the address and the fingerprint.',
      );
    }
    // Without a provider the route does not exist, and a stranger is asked for a token.
    if (!(error instanceof CodedError) || error.code !== 'unauthenticated') throw error;
    const hint = 'Use a token: tendril context add. Or start it with tendril up --oidc-issuer URL.';
    throw new HintedError('not_found', `an identity provider at ${target.server}`, [], hint);
  } finally {
    await transport.close();
  }
}
