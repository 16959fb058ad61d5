/**
 * `tendril login`
 *
 *  - site-token/client-chooses-audience: The server never chooses the audience of an ID token. The
 *    client id is derived from the CA that the connection trusts, or the user has named it for this
 *    CA.
 *  - site-token/client-chooses-issuer: Neither does it choose the provider. A provider of its own
 *    could relay the login to the real one, under the root's client id.
 */
import { type Command, InvalidArgumentError } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import type { CaHistory } from '../../core/model/messages/join.ts';
import { defaultClientId, type OidcClient, oidcClientSchema } from '../../core/model/oidc.ts';
import { fingerprintOfCa, lineageOf } from '../../formats/pinned-ca.ts';
import { accept } from '../api/accept.ts';
import { fetchCaHistory } from '../api/ca-history.ts';
import { ApiTransport } from '../api/transport.ts';
import {
  CONTEXT_NAME_LENGTH,
  type Context,
  loadConfig,
  saveContext,
} from '../context/config-file.ts';
import { chooseTarget, type OrchestratorTarget } from '../context/target.ts';
import { HintedError } from '../hinted-error.ts';
import { addExamples } from '../options.ts';
import type { Shell } from '../shell.ts';

interface LoginFlags {
  readonly fingerprint?: string;
  readonly issuer?: string;
  readonly clientId?: string;
  readonly clientSecret?: string;
}

export function register(program: Command, shell: Shell): void {
  const login = program
    .command('login')
    .description(
      'Signs you in at the identity provider of an orchestrator, and selects a context with this login.\n\n' +
        'The first time, pass --server, --issuer, and --fingerprint or --ca. Commands renew the login automatically.',
    )
    .argument('[name]', 'name of the context (default: the current login, or the host)')
    .option('--fingerprint <HASH>', 'hash of the CA, as `tendril up` shows it', parseFingerprint)
    .option('--issuer <URL>', 'the --oidc-issuer of the orchestrator')
    .option('--client-id <ID>', 'the --oidc-client-id of the orchestrator, if it has one')
    .option('--client-secret <SECRET>', 'secret of the client, if the provider requires one');
  addExamples(
    login,
    'tendril login --server hq.example --issuer https://id.example --ca ca.pem',
    'tendril login',
  ).action(async (given: string | undefined, flags: LoginFlags, called: Command) => {
    const target = anonymous(
      await chooseTarget(shell, { ...called.optsWithGlobals(), token: '' }),
      flags,
    );
    const name = await chooseName(shell, given, target);
    const { client, history } = await askOrchestrator(shell, target);
    const ca = trustedCa(target, history);
    await checkIssuer(shell, { ca, named: client.issuer, given: flags.issuer });
    await checkAudience(shell, { name, ca, named: client.clientId, given: flags.clientId });
    const { cluster = [], namespace } = target;
    const place = {
      server: target.server,
      caPem: ca.pem,
      ...(cluster.length > 0 && { cluster: cluster.join('/') }),
    };
    const clientSecret = flags.clientSecret ?? (await findSecret(shell, client));
    const { signIn } = await import('../context/provider-client.ts');
    const signedIn = await signIn(shell, { ...client, clientSecret });
    const context = { name, namespace, ...place, ...signedIn };
    await saveContext(context, { makeCurrent: true }, shell);
    shell.stdout.write(`signed in; now using context ${name}\n`);
  });
}

/** The secret of the latest login with this client. */
async function findSecret(shell: Shell, { clientId, issuer }: OidcClient) {
  const { contexts } = await loadConfig(shell);
  return contexts.findLast(({ login }) => login?.issuer === issuer && login.clientId === clientId)
    ?.login?.clientSecret;
}

function parseFingerprint(text: string): string {
  if (/^[0-9a-f]{64}$/.test(text)) return text;
  throw new InvalidArgumentError('Expected 64 hexadecimal digits.');
}

/**
 * Returns the target without its current token, which may belong to another orchestrator or may
 * have expired.
 */
function anonymous(target: OrchestratorTarget, { fingerprint }: LoginFlags): OrchestratorTarget {
  const withoutToken = { ...target, token: '', freshToken: undefined };
  if (fingerprint !== undefined)
    return { ...withoutToken, caPem: null, caFingerprint: fingerprint };
  if (target.caPem !== null) return withoutToken;
  const hint =
    'Pass --fingerprint or --ca. `tendril up` prints the fingerprint on the orchestrator.';
  throw new HintedError('invalid_request', `the CA of ${target.server} is not known`, [], hint);
}

/**
 * Chooses the name of the context for this login. Never replaces a context that has a tendril
 * token, because it may hold the only copy of that token.
 */
async function chooseName(
  shell: Shell,
  given: string | undefined,
  target: OrchestratorTarget,
): Promise<string> {
  const { contexts } = await loadConfig(shell);
  const present = contexts.find(({ login, name }) => login && name === target.context);
  const name = given ?? present?.name ?? new URL(target.server).hostname;
  if (name.length === 0 || name.length > CONTEXT_NAME_LENGTH)
    throw new CodedError(
      'invalid_request',
      `the context name must be 1 to ${CONTEXT_NAME_LENGTH} characters long`,
    );
  if (!contexts.some((context) => context.name === name && !context.login)) return name;
  const hint = 'Choose another name: tendril login NAME';
  throw new HintedError('conflict', `context ${name} already has its own token`, [], hint);
}

interface TrustedCa {
  readonly pem: string;
  /** The one that the user trusts. A stolen former CA can sign any server into its lineage. */
  readonly fingerprint: string;
  readonly lineage: readonly string[];
}

/**
 * Checks that the CA that the server reports is the one the user trusts, and returns it. A server
 * could otherwise report the root's CA, or a bundle that includes it.
 */
function trustedCa(target: OrchestratorTarget, reported: CaHistory): TrustedCa {
  const lineage = lineageOf(reported);
  const pinned =
    target.caPem === null ? target.caFingerprint : fingerprintOfCa(target.caPem.trim());
  if (pinned && lineage.includes(pinned))
    return { pem: reported.caPem, fingerprint: pinned, lineage };
  const what = `${target.server} reports a different CA from the one that you trust for it`;
  const hint = "Check the address. The --ca file must contain only this orchestrator's CA.";
  throw new HintedError('certificate_refused', what, [], hint);
}

function hasCa({ caPem }: Context, ca: TrustedCa): boolean {
  return ca.lineage.includes(fingerprintOfCa(caPem) ?? '');
}

/** Throws unless the user has named the server's provider, now or at an earlier login. */
async function checkIssuer(shell: Shell, { ca, given, named }: Omit<LoginCheck, 'name'>) {
  const { contexts } = await loadConfig(shell);
  const isKnown = contexts.some((one) => one.login?.issuer === named && hasCa(one, ca));
  if (given === undefined ? isKnown : given === named) return;
  const what = 'the server requests a login at an identity provider that you have not named';
  const hint = "Ask the orchestrator's operator for the provider's URL, and pass it with --issuer.";
  throw new HintedError('login_refused', what, [], hint);
}

interface LoginCheck {
  /** The name of the context that the login creates or replaces. */
  readonly name: string;
  readonly ca: TrustedCa;
  /** The client id or the issuer that the server asks for. */
  readonly named: string;
  /** The one that the user has passed as a flag. */
  readonly given: string | undefined;
}

/**
 * Throws if the server asks for a client id that may belong to another orchestrator
 * (site-token/client-chooses-audience). A site that used the root's client id would get ID tokens
 * that the root accepts.
 */
async function checkAudience(shell: Shell, { ca, given, name, named }: LoginCheck): Promise<void> {
  if (given === undefined && named === defaultClientId(ca.fingerprint)) return;
  const users = (await loadConfig(shell)).contexts.filter(({ login }) => login?.clientId === named);
  const isSameCa = (context: Context) => hasCa(context, ca);
  if (given === undefined ? !users.some(isSameCa) : given !== named) {
    const what = `the server requests a login with a client id that may belong to another orchestrator`;
    const hint = "Ask the orchestrator's operator for the client id, and pass it with --client-id.";
    throw new HintedError('login_refused', what, [], hint);
  }
  const other = users.find((context) => context.name !== name && !isSameCa(context));
  if (!other) return;
  const what = `context ${other.name} uses the client id ${named} for another orchestrator, which would accept the same login`;
  const hint = 'Give each orchestrator its own --oidc-client-id, or reach a site with --site.';
  throw new HintedError('conflict', what, [], hint);
}

async function askOrchestrator(shell: Shell, target: OrchestratorTarget) {
  const transport = new ApiTransport({ ...target, cluster: [] }, shell.interrupted);
  try {
    const history = await fetchCaHistory(transport);
    return { history, client: accept(oidcClientSchema, await transport.json('GET', '/v1/login')) };
  } catch (error) {
    if (error instanceof CodedError && error.code === 'wrong_ca') {
      const what = `${target.server} has a CA with a different fingerprint`;
      throw new HintedError(
        'certificate_refused',
        what,
        [],
        'Check the address and the fingerprint.',
      );
    }
    // `unauthenticated` means that the orchestrator has no OIDC provider: the login route then does
    // not exist, and unknown routes require a token.
    if (!(error instanceof CodedError) || error.code !== 'unauthenticated') throw error;
    const hint =
      'Use a token: tendril context add. Or start the orchestrator with tendril up --oidc-issuer URL.';
    throw new HintedError(
      'not_found',
      `${target.server} has no identity provider configured`,
      [],
      hint,
    );
  } finally {
    await transport.close();
  }
}
