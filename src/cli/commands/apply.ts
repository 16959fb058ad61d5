/** `tendril apply -f FILE` */

import type { Command } from 'commander';
import type { ApplyResponse, ApplyResult } from '../../api/schemas.ts';
import { showEffects, showHarms } from '../../changes/cli/show-preview.ts';
import type { ChangePreview } from '../../changes/core/schema.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import type { AffectedService } from '../../core/model/requests.ts';
import type { ApiClient } from '../api/api-client.ts';
import { unlessForbidden } from '../api/unless-forbidden.ts';
import { withClient } from '../connect.ts';
import type { HookContext } from '../feature.ts';
import { loadHooks, type Reference, referenceTo } from '../kinds.ts';
import { applyAll, refuse } from '../manifest/apply-all.ts';
import type { Manifest } from '../manifest/parse-manifests.ts';
import { type PreparationFlags, withPrepared } from '../manifest/prepare-applications.ts';
import type { NowFlag } from '../options.ts';
import {
  addExamples,
  addNowOption,
  addOutputOption,
  addPreparationOptions,
  addUpdateWaitOptions,
  FILES,
  fileOption,
  type UpdateWaitFlags,
} from '../options.ts';
import { formatJson } from '../output/json.ts';
import { painter } from '../output/painter.ts';
import { printable, type Shell, wantsColour } from '../shell.ts';

export interface ApplyFlags extends UpdateWaitFlags, PreparationFlags, NowFlag {
  readonly output: 'text' | 'json' | 'name';
  readonly commit?: string;
  readonly basis?: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('apply')
    .description(
      'Creates or updates resources to match the files.\n\n' +
        'A file contains YAML or JSON documents with `apiVersion: tendril/v1`, or is a Docker Compose file or an edgeIO deployment file. ' +
        'The resources are applied together or not at all. A change that would stop a site, leave data behind or end backups needs confirmation.',
    )
    .requiredOption('-f, --filename <file>', FILES, fileOption)
    .option(
      '--commit <revision>',
      "record this Git commit, such as HEAD, in the application's history",
    )
    .option('--dry-run', 'show what would change, and change nothing')
    .option(
      '--basis <code>',
      'refuse if a resource has changed since the dry run that gave this code with -o json',
    );
  addNowOption(addPreparationOptions(command));
  addOutputOption(addUpdateWaitOptions(command, 'all services are running'), [
    'text',
    'json',
    'name',
  ]);
  addExamples(
    command,
    'tendril apply -f web.yaml',
    'tendril apply -f services/ --wait --timeout 2m',
    'tendril apply -f compose.yaml',
    'tendril apply -f compose.yaml --per-site -l tier=shop',
    'sed s/TAG/1.4/ web.yaml | tendril apply -f -',
  ).action(async (flags: ApplyFlags & { readonly filename: string[] }, called: Command) => {
    const { manifestsOf } = await import('../manifest/command-manifests.ts');
    let manifests = await manifestsOf(shell, called, flags.filename);
    if (flags.commit !== undefined) {
      const { readLocalCommit, withCommit } = await import(
        '../../services/applications/cli/record-commit.ts'
      );
      manifests = withCommit(manifests, await readLocalCommit(shell, flags.commit));
    }
    await withClient(shell, called, (client) => {
      const context = { client, shell, command: called };
      return withPrepared(context, manifests, flags, (prepared) =>
        applyAndWait(context, prepared, flags),
      );
    });
  });
}

/** `send` replaces the request, for a change that has no manifests. */
export async function applyAndWait(
  context: HookContext,
  manifests: readonly Manifest[],
  flags: ApplyFlags,
  send?: () => Promise<ApplyResponse>,
): Promise<void> {
  const { client, shell } = context;
  const resources = manifests.map((manifest) => manifest.resource);
  const hooked = flags.dryRun ? [] : await withHooks(manifests);
  const options = { dryRun: flags.dryRun === true, basis: flags.basis };
  let apply = () => applyAll(client, resources, options);
  for (const { hooks, own } of hooked) {
    const inner = apply;
    apply = () => hooks.aroundApply?.(context, own, inner) ?? inner();
  }
  const { items: results, preview, services = [] } = await (send ?? apply)();
  report(shell, results, preview, flags);
  refuse(results, manifests);
  if (flags.dryRun) return;
  const affected = new Map(services.map((one) => [one.name, one]));
  if (flags.now) await expedite(context, results, affected);
  const namesOf = (wanted: string) =>
    results.filter(({ kind }) => kind === wanted).map(({ name }) => name);
  const awaited = flags.wait
    ? await waitUntilApplied(context, { affected, hooked, namesOf }, flags)
    : [];
  const programs = [...namesOf('Application'), ...namesOf('Service')];
  if (programs.length > 0) {
    const { warnOfUnprotected } = await import('../../data/cli/unprotected.ts');
    // The change has been made, so a failed read must not fail the command.
    shell.stderr.write(await warnOfUnprotected(client, programs).catch(() => ''));
  }
  if (awaited.length === 0 || flags.allowSkipped) return;
  const { requireAllSites } = await import('../require-all-sites.ts');
  const sites = namesOf('Site');
  await requireAllSites(client, awaited, sites.length === results.length ? sites : undefined);
}

interface AppliedResources {
  readonly affected: ReadonlyMap<string, AffectedService>;
  readonly hooked: Awaited<ReturnType<typeof withHooks>>;
  readonly namesOf: (kind: string) => string[];
}

/** Returns the applications and services that it has waited for. */
async function waitUntilApplied(
  context: HookContext,
  { affected, hooked, namesOf }: AppliedResources,
  flags: ApplyFlags,
): Promise<Reference[]> {
  const { client, shell } = context;
  const { runningMessage, throwIfReplaced, waitForServices, warningsAbout } = await import(
    '../wait-running.ts'
  );
  const lines: string[] = [];
  for (const { hooks, kind } of hooked)
    lines.push(...((await hooks.waitUntilApplied?.(context, namesOf(kind), flags.timeout)) ?? []));
  const applications = namesOf('Application');
  const atSites = await listReleasesAt(client, namesOf('Site'));
  const others = (await unlessForbidden(client.services(), [])).filter(
    ({ application, name, phase }) =>
      !applications.includes(application ?? '') &&
      phase !== 'TERMINATED' &&
      (affected.has(name) || atSites.has(application ? `Application/${application}` : name)),
  );
  const names = [...new Set([...namesOf('Service'), ...others.map(({ name }) => name)])];
  const members = others.flatMap(({ application, name }) => (application ? name : []));
  if (names.length > 0) await waitForServices(client, shell, names, flags.timeout, members);
  await throwIfReplaced(client, affected);
  for (const name of names) shell.stderr.write(await warningsAbout(client, name));
  for (const name of names) lines.push(await runningMessage(client, name));
  if (flags.output === 'text') for (const line of lines) shell.stdout.write(`${line}\n`);
  const owners = new Set([...applications, ...others.flatMap((one) => one.application ?? [])]);
  return [
    ...[...owners].map((name) => ({ kind: 'application', name })),
    ...names.flatMap((name) => (members.includes(name) ? [] : { kind: 'service', name })),
  ];
}

/** What these sites should run, as `Application/NAME` or as the name of a service. */
async function listReleasesAt(client: ApiClient, paths: readonly string[]): Promise<Set<string>> {
  if (paths.length === 0) return new Set();
  const { readSites } = await import('../../services/sites/cli/status-table.ts');
  const releases = (await readSites(client))
    .filter(({ name }) => paths.includes(name))
    .flatMap((site) => site.releases);
  return new Set(releases.map(({ kind, name }) => (kind === 'Service' ? name : `${kind}/${name}`)));
}

/** Lets the applied programs, and those that use an applied input, skip maintenance windows. */
async function expedite(
  { client, shell }: HookContext,
  results: readonly ApplyResult[],
  affected: AppliedResources['affected'],
): Promise<void> {
  const { steerRollout } = await import('../../services/waves/cli/rollout-client.ts');
  const applied = results.filter(({ kind }) => kind === 'Service' || kind === 'Application');
  for (const result of applied) {
    const { kind, name } = result;
    const { effect } = await steerRollout(client, { kind: kind.toLowerCase(), name }, 'expedite');
    // The only output would otherwise be "unchanged".
    if (effect !== 'unchanged' && result.effect === 'unchanged')
      shell.stderr.write(`the rollout of ${referenceTo(result)} is now urgent\n`);
  }
  for (const { isRevised, name } of applied.length < results.length ? affected.values() : [])
    if (isRevised) await steerRollout(client, { kind: 'service', name }, 'expedite');
}

/** Groups the manifests by kind, and loads the hooks of each kind that occurs. */
function withHooks(manifests: readonly Manifest[]) {
  const groups = KINDS.flatMap(({ kind, singular }) => {
    const own = manifests
      .flatMap((manifest) => [manifest, ...(manifest.members ?? [])])
      .filter(({ resource }) => resource.kind === kind);
    return own.length === 0 ? [] : loadHooks(singular).then((hooks) => ({ kind, own, hooks }));
  });
  return Promise.all(groups);
}

function report(
  shell: Shell,
  results: readonly ApplyResult[],
  preview: ChangePreview | undefined,
  { output, dryRun }: ApplyFlags,
): void {
  if (output === 'json') {
    shell.stdout.write(formatJson({ items: results, ...(dryRun && { preview }) }));
    return;
  }
  const paint = painter(wantsColour(shell));
  for (const result of results) {
    const { effect } = result;
    if (effect === 'refused') continue;
    const said = effect === 'unchanged' ? paint.dim(effect) : paint.good(effect);
    const trial = dryRun ? ' (dry run)' : '';
    shell.stdout.write(
      output === 'name' ? `${referenceTo(result)}\n` : `${referenceTo(result)} ${said}${trial}\n`,
    );
    for (const member of output === 'name' ? [] : (result.members ?? []))
      shell.stdout.write(`  ${referenceTo(member)} ${paint.good(member.effect)}\n`);
    if (result.warning)
      shell.stderr.write(`warning: ${referenceTo(result)}: ${printable(result.warning)}\n`);
  }
  if (!preview) return;
  if (output === 'text') showEffects(shell, preview);
  showHarms(shell, preview);
}
