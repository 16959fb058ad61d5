/**
 * Runs the steps of `tendril apply` on the files of one commit, in a child process of the leader.
 *
 *  - git/own-application-only: A source applies only the application of its own name, and only if
 *    that application has a service or a task.
 */
import { createHmac } from 'node:crypto';
import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import { ApiClient } from '../../../cli/api/api-client.ts';
import { ApiTransport } from '../../../cli/api/transport.ts';
import { applyAndWait } from '../../../cli/commands/apply.ts';
import type { HookContext } from '../../../cli/feature.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { withPrepared } from '../../../cli/manifest/prepare-applications.ts';
import { readManifests } from '../../../cli/manifest/read-manifests.ts';
import type { Shell } from '../../../cli/shell.ts';
import { formatDetail } from '../../../cli/texts/error-details.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { parseResponse } from '../../../io/api-responses.ts';
import { withCommit } from '../../../services/applications/cli/record-commit.ts';
import type { ApplyJob, ApplyMessage } from '../core/apply-messages.ts';

const LEADER = 'the leader';
const DETAILS_SHOWN = 3;

/** Talks to the leader through standard input and output. Responses arrive in order. */
class LeaderTransport extends ApiTransport {
  readonly #shell: Shell;
  readonly #lines: AsyncIterator<string>;

  constructor(shell: Shell) {
    super({ origin: LEADER, server: LEADER, token: '', caPem: null }, shell.interrupted);
    this.#shell = shell;
    this.#lines = createInterface({ input: shell.stdin })[Symbol.asyncIterator]();
  }

  send(message: ApplyMessage): void {
    this.#shell.stdout.write(`${JSON.stringify(message)}\n`);
  }

  async receive<Message>(): Promise<Message> {
    return JSON.parse((await this.#lines.next()).value);
  }

  override async json(method: string, path: string, { body }: { readonly body?: unknown } = {}) {
    // YAML aliases can expand a small file, and the leader parses each request whole.
    if (
      !(body instanceof Uint8Array) &&
      JSON.stringify(body ?? null).length > limits.requestBodyBytes
    )
      throw new CodedError('too_large', 'the manifests of this commit');
    const encoded = body instanceof Uint8Array ? Buffer.from(body).toString('base64') : body;
    this.send({ type: 'request', method, path, body: encoded });
    const { status, text } = await this.receive<{ status: number; text: string }>();
    return parseResponse(status, text, LEADER);
  }
}

export async function serveApplyJob(own: Shell, command: Command): Promise<void> {
  const transport = new LeaderTransport(own);
  const job = await transport.receive<ApplyJob>();
  // Without variables, a Compose file cannot interpolate anything from this machine.
  const shell = { ...own, cwd: job.folder, env: {}, stdout: own.stderr };
  // The upload reads the folder again, with a guard that takes its options from the command.
  command.setOptionValue('confinedTo', job.folder);
  try {
    const digest = await applyJob({ client: new ApiClient(transport), shell, command }, job);
    transport.send({ type: 'finished', digest });
  } catch (error) {
    transport.send({ type: 'failed', reason: explain(error).replaceAll(job.folder, '.') });
  }
}

async function applyJob(context: HookContext, job: ApplyJob): Promise<string> {
  const { compose, files, name } = job;
  const projectName = shortName(name);
  const manifests = await readManifests(context.shell, files.length > 0 ? files : ['.'], {
    namespace: namespaceOf(name),
    confinedTo: job.folder,
    ...(compose && {
      projectName,
      perSite: compose.perSite,
      label: compose.labels,
      profile: compose.profiles,
    }),
  });
  for (const manifest of manifests) checkOwnApplication(manifest, name);
  const resources = JSON.stringify(manifests.map(({ resource }) => resource));
  const digest = createHmac('sha256', job.digestKey).update(resources).digest('base64');
  if (digest === job.knownDigest) return digest;
  const flags = {
    build: false,
    seed: compose?.seed !== false && 'always',
    output: 'name',
  } as const;
  await withPrepared(context, withCommit(manifests, job.commit), flags, (prepared) =>
    applyAndWait(context, prepared, flags),
  );
  return digest;
}

function checkOwnApplication({ file, line, members, resource, survey }: Manifest, name: string) {
  const refusal = (message: string) =>
    new CodedError('invalid_manifest', '', [{ file, line, field: '', message }]);
  const { kind, metadata } = resource;
  if (!members)
    throw refusal(
      `${kind} ${metadata.name} is not a member of an Application ${name}; a source applies nothing else`,
    );
  if (metadata.name !== name)
    throw refusal(`the application is called ${metadata.name}, but its source is called ${name}`);
  // The orchestrator adds the services of a per-site project, and refuses one that has none.
  if (!survey && !members.some((one) => ['Service', 'Task'].includes(one.resource.kind)))
    throw refusal('the application has no service or task; to remove it, use tendril delete');
}

function explain(error: unknown): string {
  if (!(error instanceof CodedError)) return String(error);
  const details = error.details.slice(0, DETAILS_SHOWN).map(formatDetail).join('; ');
  if (details === '') return error.message;
  return error.code === 'invalid_manifest' ? details : `${error.message}: ${details}`;
}
