/** `tendril diff -f FILE` */

import type { Command } from 'commander';
import { createTwoFilesPatch } from 'diff';
import type { ApplyResult } from '../../api/schemas.ts';
import { showEffects, showHarms } from '../../changes/cli/show-preview.ts';
import { must } from '../../core/base/assert.ts';
import type { MemberEffect } from '../../core/kinds/kind.ts';
import type { ApplicationView } from '../../services/applications/core/view-schema.ts';
import { withClient } from '../connect.ts';
import { Exit } from '../exit-codes.ts';
import { referenceTo } from '../kinds.ts';
import { applyAll, refuse } from '../manifest/apply-all.ts';
import { comparableManifest } from '../manifest/comparable-manifest.ts';
import { withPrepared } from '../manifest/prepare-applications.ts';
import { addExamples, addProjectOptions, FILES, fileOption } from '../options.ts';
import { type Painter, painter } from '../output/painter.ts';
import { printable, type Shell, wantsColour } from '../shell.ts';
import type { ManifestService } from '../written-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('diff')
    .description(
      'Shows what `tendril apply` would change, as a unified diff, and what would start, stop or restart at each site.\n\n' +
        'Exit codes: 0 no differences, 1 differences, 2 or more an error.',
    )
    .requiredOption('-f, --filename <file>', FILES, fileOption);
  addProjectOptions(command).option(
    '--no-build',
    'Compose: assume that built images stay as they are',
  );
  addExamples(
    command,
    'tendril diff -f web.yaml',
    'tendril diff -f services/ && echo up to date',
  ).action(async (flags: { filename: readonly string[] }, called: Command) => {
    const { manifestsOf } = await import('../manifest/command-manifests.ts');
    const manifests = await manifestsOf(shell, called, flags.filename);
    const { items: results, preview } = await withClient(shell, called, (client) =>
      withPrepared(
        { client, shell, command: called },
        manifests,
        { ...flags, dryRun: true },
        (prepared) =>
          applyAll(
            client,
            prepared.map((manifest) => manifest.resource),
            { dryRun: true },
          ),
      ),
    );
    refuse(results, manifests);
    const paint = painter(wantsColour(shell));
    let differs = false;
    for (const result of results) {
      const { warning } = result;
      if (warning) shell.stderr.write(`warning: ${referenceTo(result)}: ${printable(warning)}\n`);
      if (result.effect === 'unchanged') continue;
      const after = must(result.after, 'the resource after a dry run');
      differs = true;
      for (const part of partsToCompare(result, after)) {
        const [then = '', now = ''] = [part.before, part.after].map(
          (one) => (one && comparableManifest(part.kind, part.name, one, part.before)) ?? '',
        );
        if (then !== now) shell.stdout.write(formatDiff(paint, referenceTo(part), then, now));
      }
    }
    showEffects(shell, preview);
    showHarms(shell, preview);
    if (differs) throw new Exit('failed');
  });
}

/** An application is compared member by member, so that each difference appears under its name. */
function partsToCompare({ before, kind, members, name }: ApplyResult, after: ManifestService) {
  if (!members) return [{ kind, name, before, after }];
  // The casts are safe, because only an application has members.
  const find = (whole: ManifestService | null | undefined, member: MemberEffect) => {
    const found = (whole?.spec as ApplicationView['spec'] | undefined)?.resources.find(
      (one) => one.kind === member.kind && one.metadata.name === member.name,
    );
    return found && { labels: found.metadata.labels, spec: found.spec };
  };
  const alone = ({ labels, spec }: ManifestService) => {
    const { source, ...rest } = spec as ApplicationView['spec'];
    return { labels, spec: { ...rest, ...(source && { source }), resources: [] } };
  };
  return [
    { kind, name, before: before && alone(before), after: alone(after) },
    ...members.map((one) => ({ ...one, before: find(before, one), after: find(after, one) })),
  ];
}

export function formatDiff(paint: Painter, name: string, before: string, after: string): string {
  const patch = createTwoFilesPatch(
    before === '' ? '/dev/null' : `${name} (now)`,
    after === '' ? '/dev/null' : `${name} (declared)`,
    before,
    after,
  );
  const lines = patch.split('\n').filter((line) => !/^=+$/.test(line));
  return lines.map((line) => paintLine(paint, printable(line === ' ' ? '' : line))).join('\n');
}

function paintLine(paint: Painter, line: string): string {
  if (line.startsWith('+++') || line.startsWith('---')) return paint.strong(line);
  if (line.startsWith('+')) return paint.added(line);
  if (line.startsWith('-')) return paint.removed(line);
  return line.startsWith('@@') ? paint.place(line) : line;
}
