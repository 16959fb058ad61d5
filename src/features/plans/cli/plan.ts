/** `tendril plan` */

import type { Command } from 'commander';
import { showEffects } from '../../../changes/cli/show-preview.ts';
import { accept } from '../../../cli/api/accept.ts';
import { withClient } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import type { HookContext } from '../../../cli/feature.ts';
import { applyAll, refuse } from '../../../cli/manifest/apply-all.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { type PreparationFlags, withPrepared } from '../../../cli/manifest/prepare-applications.ts';
import {
  addExamples,
  addNowOption,
  addOutputOption,
  addPreparationOptions,
  FILES,
  fileOption,
  type NowFlag,
} from '../../../cli/options.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { painter } from '../../../cli/output/painter.ts';
import { type Shell, wantsColour } from '../../../cli/shell.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { encodeResource } from '../../../core/kinds/registry.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobReferenceSchema, diskBytesOf } from '../../../core/model/spec/artifact.ts';
import { originsOfContents } from '../../artifacts/cli/sources.ts';
import { planResponseSchema } from '../api/schemas.ts';
import { planLimits } from '../core/limits.ts';
import { formatPlan, hasProblem } from './format-plan.ts';

interface PlanFlags extends PreparationFlags, NowFlag {
  readonly filename?: readonly string[];
  readonly lose?: string;
  readonly strict?: boolean;
  readonly output: 'text' | 'json';
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('plan')
    .description(
      'Predicts what `tendril apply`, or the failure of a node, would do at each site, and changes nothing.\n\n' +
        'Every orchestrator rehearses on a copy of its state, and assumes that programs become ready.\n\n' +
        'Exit codes: 0 no problems, 1 a site has a problem, an online site has not responded, or the rollout would fail, 2 or more an error.',
    )
    .option('-f, --filename <file>', FILES, fileOption)
    .option('--lose <node>', 'assume that NODE, SITE/NODE or a whole SITE fails')
    .option('--strict', 'also exit with 1 if a site is offline');
  addOutputOption(addNowOption(addPreparationOptions(command)), ['text', 'json']);
  addExamples(
    command,
    'tendril plan -f app.yaml',
    'tendril plan -f compose.yaml --per-site -o json',
    'tendril plan --lose ulm/n1',
  ).action(async (flags: PlanFlags, called: Command) => {
    if (!flags.filename && flags.lose === undefined)
      throw new CodedError('invalid_request', 'nothing to plan; add -f FILE or --lose NODE');
    const { manifestsOf } = await import('../../../cli/manifest/command-manifests.ts');
    const manifests = flags.filename ? await manifestsOf(shell, called, flags.filename) : [];
    if (manifests.some(({ resource }) => resource.kind === 'GitSource'))
      shell.stderr.write(
        'Note: a plan fetches no GitSource. Plan a checkout of its files instead.\n',
      );
    const { plan, preview } = await withClient(shell, called, (client) => {
      const context = { client, shell, command: called };
      return withPrepared(context, manifests, { ...flags, dryRun: true }, async (prepared) => {
        const resources = prepared.map(({ resource }) => resource);
        const { preview } = await applyAll(client, resources, { dryRun: true });
        return { preview, plan: await requestPlan(context, prepared, flags) };
      });
    });
    for (const { field, message } of flags.yes ? [] : preview.harms)
      plan.failures.push({
        name: field
          .slice(field.indexOf(':') + 1)
          .split(/[/@]/, 1)
          .join(),
        outcome: 'refused',
        reason: `${message} To continue, add --yes.`,
      });
    if (flags.output === 'json') shell.stdout.write(formatJson({ ...plan, preview }));
    refuse(plan.resources, manifests);
    if (flags.output === 'text') {
      showEffects(shell, preview);
      shell.stdout.write(formatPlan(plan, painter(wantsColour(shell)), !flags.filename));
    }
    const isBad = plan.sites.some((site) => hasProblem(site) || (flags.strict && site.unknown));
    if (isBad || plan.failures.length > 0) throw new Exit('failed');
  });
}

async function requestPlan(
  context: HookContext,
  manifests: readonly Manifest[],
  { lose, now }: PlanFlags,
) {
  const resources = manifests.map(({ resource }) => encodeResource(resource));
  const body = { resources, lose, now, folderBytes: await measureFolders(context, manifests) };
  const waitMs = planLimits.planMs + limits.imageResolveMs;
  const path = '/v1/plan?dryRun=true';
  return accept(
    planResponseSchema,
    await context.client.transport.json('POST', path, { body, waitMs }),
  );
}

/** The manifest of a folder has only the size of its list of files. */
async function measureFolders({ command, shell }: HookContext, manifests: readonly Manifest[]) {
  const sizes: Record<string, number> = {};
  for (const { contentsPath, resource } of manifests.flatMap((one) => [
    one,
    ...(one.members ?? []),
  ])) {
    if (contentsPath === undefined) continue;
    const { folder, sha256 } = blobReferenceSchema.parse(resource.spec);
    if (!folder) continue;
    const guard = await UploadGuard.open(shell, command.optsWithGlobals());
    const origins = await originsOfContents(guard, contentsPath, true);
    sizes[sha256] = origins.reduce((sum, { blob }) => sum + diskBytesOf(blob.bytes), 0);
  }
  return sizes;
}
