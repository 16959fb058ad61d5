/** Runs one command in a service at all sites, and shows the result of each. */
import { useEffect, useRef, useState } from 'preact/hooks';
import {
  describeResult,
  hasSucceeded,
  lostResult,
  type SiteEvent,
  type SiteExit,
  summariseResults,
} from '../../../../src/features/debug/core/site-events.ts';
import { Command } from '../../actions/command.tsx';
import { useAttempt } from '../../actions/use-attempt.ts';
import { openWebSocket, request } from '../../api/client.ts';
import { stateColumn } from '../../components/columns.tsx';
import { ErrorNotice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { TextField } from '../../components/text-field.tsx';
import { useDraft } from '../../state/draft.ts';
import type { HealthCondition } from '../../state/health.ts';

const DRAW_MS = 100;
const OUTPUT_CHARACTERS = 8_000;

interface SiteOutput {
  readonly site: string;
  output: string;
  result?: SiteExit;
}

const COLUMNS: readonly TableColumn<SiteOutput>[] = [
  { title: 'Site', value: ({ site }) => site },
  stateColumn(conditionOf),
  {
    title: 'Output',
    width: '60%',
    wraps: true,
    value: textOf,
    cell: (row) => <pre class="site-output">{textOf(row)}</pre>,
  },
];

function conditionOf({ result }: SiteOutput): HealthCondition {
  if (!result) return { health: 'busy', label: 'running' };
  if (hasSucceeded(result)) return { health: 'good', label: 'succeeded' };
  const isOffline = result.type === 'offline';
  return isOffline ? { health: 'warning', label: 'offline' } : { health: 'bad', label: 'failed' };
}

function textOf({ output, result }: SiteOutput): string {
  return result && !hasSucceeded(result) ? output + describeResult(result) : output;
}

export function SiteCommandForm({ name }: { readonly name: string }) {
  const [script] = useDraft(`command ${name}`, '');
  const [labels] = useDraft(`command labels ${name}`, '');
  const [parallel] = useDraft(`command parallel ${name}`, '');
  const [rows, setRows] = useState<readonly SiteOutput[]>([]);
  const { attempt, clearError, error, isBusy } = useAttempt();
  const stopped = useRef(new AbortController());
  useEffect(() => () => stopped.current.abort(), []);
  const command = ['sh', '-c', script.value];
  const options = Object.entries({ selector: labels.value, parallel: parallel.value })
    .map(([key, value]): [string, string] => [key, value.trim()])
    .filter(([, value]) => value !== '');
  const submit = (event: Event): void => {
    event.preventDefault();
    const query = new URLSearchParams([...command.map((word) => ['command', word]), ...options]);
    const path = `/v1/debug/${encodeURIComponent(`service/${name}`)}/exec-all?${query}`;
    void attempt(() => run(path, stopped.current.signal, setRows));
  };
  const flags = options.flatMap(([key, value]) => [`--${key}`, value]);
  const results = rows.flatMap(({ result }) => result ?? []);
  return (
    <form onSubmit={submit} onInput={clearError} aria-busy={isBusy}>
      <TextField label="Shell command" text={script} placeholder="df -h" autofocus />
      <TextField label="Labels of the sites" text={labels} placeholder="all sites, or tier=shop" />
      <TextField label="Sites at once" text={parallel} placeholder="100" />
      <ErrorNotice error={error} />
      {rows.length > 0 && (
        <>
          <p role="status">
            {summariseResults(results)}
            {isBusy && '. Closing this dialog stops the command.'}
          </p>
          <Table label="results" rows={rows} columns={COLUMNS} keyOf={({ site }) => site} isPaged />
        </>
      )}
      <div class="dialog-foot">
        <Command words={['exec', name, '--all-sites', ...flags, '--', ...command]} />
        <button type="submit" class="primary" disabled={script.value.trim() === '' || isBusy}>
          Run
        </button>
      </div>
    </form>
  );
}

/** Rejects with a `RequestError` if the orchestrator refuses the command. */
async function run(path: string, signal: AbortSignal, show: (rows: SiteOutput[]) => void) {
  const rows = new Map<string, SiteOutput>();
  const draw = () => show([...rows.values()].map((row) => ({ ...row })));
  const socket = openWebSocket(path);
  socket.binaryType = 'arraybuffer';
  socket.onmessage = ({ data }) => note(rows, JSON.parse(new TextDecoder().decode(data)));
  signal.addEventListener('abort', () => socket.close());
  const timer = setInterval(draw, DRAW_MS);
  await new Promise((resolve) => socket.addEventListener('close', resolve));
  clearInterval(timer);
  for (const row of rows.values()) row.result ??= lostResult(row.site);
  draw();
  // Browsers do not reveal why a WebSocket was refused. A plain request does, and runs nothing.
  if (rows.size === 0) await request(path);
}

function note(rows: Map<string, SiteOutput>, event: SiteEvent): void {
  if (event.type === 'sites') for (const site of event.sites) rows.set(site, { site, output: '' });
  const row = event.type === 'sites' ? undefined : rows.get(event.site);
  if (!row || event.type === 'sites') return;
  if (!('line' in event)) row.result = event;
  else {
    const output = `${row.output}${event.line}\n`;
    row.output =
      output.length > OUTPUT_CHARACTERS ? `…${output.slice(-OUTPUT_CHARACTERS)}` : output;
  }
}
