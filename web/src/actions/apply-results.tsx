/** Shows what applying does to each resource: a diff beforehand, and the outcome afterwards. */
import { structuredPatch } from 'diff';
import { useMemo } from 'preact/hooks';
import type { ApplyResult } from '../../../src/api/schemas.ts';
import { comparableManifest } from '../../../src/cli/manifest/comparable-manifest.ts';
import { RequestError } from '../api/error.ts';
import { Badge } from '../components/badge.tsx';
import { ErrorNotice, Notice } from '../components/states.tsx';
import type { HealthLevel } from '../state/health.ts';
import { href } from '../state/router.ts';
import type { Closable } from './action-dialog.tsx';

const EFFECTS: Readonly<Record<ApplyResult['effect'], HealthLevel>> = {
  created: 'good',
  changed: 'busy',
  unchanged: 'idle',
  refused: 'bad',
};

const VIEW_OF_KIND: Readonly<Record<string, string>> = {
  Application: 'applications',
  Service: 'services',
  Task: 'tasks',
  Topology: 'micro-clouds',
};

interface ApplyResultsProps extends Closable {
  readonly results: readonly ApplyResult[];
  readonly isApplied: boolean;
}

export function ApplyResults({ results, isApplied, onClose }: ApplyResultsProps) {
  return (
    <ul class="results">
      {results.map((result) => {
        const { kind, name, effect, error, warning } = result;
        const reference = `${kind.toLowerCase()}/${name}`;
        const view = isApplied && effect !== 'refused' && VIEW_OF_KIND[kind];
        const isPlanned = !isApplied && effect !== 'unchanged';
        return (
          <li key={reference}>
            <div class="result-head">
              <strong>
                {view ? (
                  <a href={href(view, name)} onClick={onClose}>
                    {reference}
                  </a>
                ) : (
                  reference
                )}
              </strong>
              <Badge health={EFFECTS[effect]} label={isPlanned ? `will be ${effect}` : effect} />
            </div>
            {warning && (
              <Notice health="warning" title="This resource needs attention">
                {warning}
              </Notice>
            )}
            {error && <ErrorNotice error={new RequestError(error)} />}
            {isPlanned && <Difference result={result} />}
          </li>
        );
      })}
    </ul>
  );
}

function Difference({ result }: { readonly result: ApplyResult }) {
  const lines = useMemo(() => changedLines(result), [result]);
  if (lines.length === 0) return null;
  return (
    <details open={Boolean(result.before)}>
      <summary>{result.before ? 'Changes' : 'Manifest, with its defaults'}</summary>
      <pre class="difference">
        {lines.map((line) => {
          if (line.startsWith('+')) return <ins key={line}>{`${line}\n`}</ins>;
          return line.startsWith('-') ? <del key={line}>{`${line}\n`}</del> : `${line}\n`;
        })}
      </pre>
    </details>
  );
}

function changedLines({ kind, name, before, after }: ApplyResult): string[] {
  if (!after) return [];
  const then = before ? comparableManifest(kind, name, before) : '';
  const { hunks } = structuredPatch('', '', then, comparableManifest(kind, name, after, before));
  return hunks.flatMap(({ lines }, at) => (at === 0 ? lines : ['…', ...lines]));
}
