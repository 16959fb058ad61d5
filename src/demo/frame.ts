/** Draws the demo as lines of a terminal: nodes, instances, and commands to try. Pure. */
import { formatAge } from '../cli/output/age.ts';
import { type Painter, toneOf } from '../cli/output/painter.ts';
import { printable } from '../cli/shell.ts';
import { formatChildState } from '../core/model/child-state.ts';
import type { ChildView, EventView, InstanceView } from '../core/model/views/views.ts';

export interface Scene {
  readonly url: string;
  /** It has not been used yet. */
  readonly dashboardLink: string;
  readonly directory: string;
  /** Names as in plan.ts. */
  readonly clusters: readonly { readonly name: string; readonly nodes: readonly string[] }[];
  /** Process ids of the running nodes, by name. */
  readonly pids: ReadonlyMap<string, number>;
  readonly children: ReadonlyMap<string, ChildView>;
  readonly instances: readonly InstanceView[];
  readonly events: readonly EventView[];
  readonly notes: readonly string[];
  readonly startedAtMs: number;
  readonly nowMs: number;
  /** Time of the last answer of the root. */
  readonly answeredAtMs: number;
}

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** A little more than the time between two updates. */
const OUTDATED_MS = 2_000;
/** The minimum number of lines for commands, if there are many instances. */
const HINTS_KEPT = 7;

/** Returns lines that fit into `size`. */
export function drawFrame(scene: Scene, size: Size, paint: Painter): string[] {
  const dashboard = `Dashboard: ${paint.place(scene.dashboardLink)}`;
  const fixed = [...drawHead(scene, size, paint), dashboard, ...drawTree(scene, size, paint), ''];
  const hints = drawHints(scene, size, paint);
  const room = size.rows - fixed.length;
  const instances = drawInstances(
    scene,
    size,
    paint,
    Math.max(3, room - Math.min(hints.length, HINTS_KEPT) - 1),
  );
  const lines = [...fixed, ...instances, ''];
  lines.push(...hints.slice(0, Math.max(0, size.rows - lines.length)));
  const left = size.rows - lines.length - 2;
  if (left >= 2) lines.push('', ...drawEvents(scene, size, paint, left + 1));
  return lines.slice(0, size.rows).map((line) => cut(line, size.columns));
}

function drawHead(
  { startedAtMs, nowMs, answeredAtMs, clusters, notes }: Scene,
  size: Size,
  paint: Painter,
): string[] {
  const nodes = clusters.flatMap((cluster) => cluster.nodes).length;
  const title = `Tendril demo: a root, ${clusters.length} sites, ${nodes} nodes`;
  const right = `${formatAge(nowMs - startedAtMs)}   Ctrl-C to quit`;
  const gap = Math.max(1, size.columns - title.length - right.length);
  const lines = [`${paint.strong(title)}${' '.repeat(gap)}${paint.dim(right)}`];
  if (nowMs - answeredAtMs > OUTDATED_MS)
    lines.push(
      paint.bad(
        `The root has not responded for ${formatAge(nowMs - answeredAtMs)}. Showing its last known state.`,
      ),
    );
  for (const note of notes) lines.push(paint.warn(cut(note, size.columns)));
  return lines;
}

/** The root, and below it the clusters side by side, to need few lines. */
function drawTree(scene: Scene, size: Size, paint: Painter): string[] {
  const { clusters, pids, url } = scene;
  const width = Math.floor(size.columns / clusters.length);
  const lines = [`${paint.strong('root')}  ${pidOf(pids, 'root', paint)}  API ${paint.place(url)}`];
  const height = 1 + Math.max(...clusters.map(({ nodes }) => nodes.length));
  for (let row = 0; row < height; row++)
    lines.push(
      clusters
        .map(({ name, nodes }) => {
          if (row === 0)
            return pad(
              `${paint.strong(name)}  ${pidOf(pids, name, paint)}  ${stateOf(scene, name, paint)}`,
              width,
            );
          const node = nodes[row - 1];
          return pad(
            node === undefined ? '' : drawNode(scene, `${name}/${node}`, width - 2, paint),
            width,
          );
        })
        .join('')
        .trimEnd(),
    );
  return lines;
}

function drawNode(scene: Scene, name: string, width: number, paint: Painter): string {
  const pid = scene.pids.get(name);
  const left = `  ${name.slice(name.indexOf('/') + 1)}  ${pad(pid === undefined ? paint.bad('dead') : paint.dim(String(pid)), 7)}  ${pad(stateOf(scene, name, paint), 8)} `;
  const runs = scene.instances
    .filter(({ node, state }) => node === name && state !== 'TERMINATED' && state !== 'LOST')
    .map(({ id }) => id);
  return left + cut(runs.join(' '), width - lengthOf(left));
}

function pidOf(pids: ReadonlyMap<string, number>, name: string, paint: Painter): string {
  const pid = pids.get(name);
  return pid === undefined ? paint.bad('dead') : paint.dim(`pid ${pid}`);
}

function stateOf({ children }: Scene, name: string, paint: Painter): string {
  const child = children.get(name);
  const state = child ? formatChildState(child.state) : 'unknown';
  return paint[toneOf(state)](state);
}

const INSTANCE_HEAD = ['INSTANCE', 'STATE', 'NODE', 'ADDRESS', 'AGE'];

function drawInstances(
  { instances, nowMs }: Scene,
  size: Size,
  paint: Painter,
  rows: number,
): string[] {
  const nameWidth = 2 + Math.min(26, Math.max(14, ...instances.map(({ id }) => id.length)));
  const widths = [nameWidth, 19, 14, Math.max(12, size.columns - nameWidth - 19 - 14 - 6), 6];
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, index) => pad(cell, widths[index] ?? 0))
      .join('')
      .trimEnd();
  const sorted = instances.toSorted((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
  // If there are too many instances, those that do not run are shown first.
  const shown = sorted.length < rows ? sorted : sorted.toSorted(byUrgency).slice(0, rows - 2);
  const lines = [paint.dim(line(INSTANCE_HEAD))];
  for (const { id, state, node, endpoints, reason, sinceMs } of shown) {
    const address = endpoints.map((endpoint) => `${endpoint.address}:${endpoint.port}`).join(' ');
    const detail =
      state === 'RUNNING' || reason === '' ? address : printable(reason).replaceAll('\n', ' ');
    const cells = [
      cut(id, nameWidth - 2),
      paint[toneOf(state)](state),
      cut(node || '-', 13),
      cut(detail || '-', (widths[3] ?? 0) - 2),
    ];
    lines.push(line([...cells, formatAge(nowMs - sinceMs)]));
  }
  if (shown.length < sorted.length)
    lines.push(paint.dim(`and ${sorted.length - shown.length} more`));
  if (sorted.length === 0) lines.push(paint.dim('none'));
  return lines;
}

function byUrgency(a: InstanceView, b: InstanceView): number {
  return Number(a.state === 'RUNNING') - Number(b.state === 'RUNNING');
}

export interface Hint {
  readonly command: string;
  readonly effect: string;
}

/** Commands to try, the most interesting first. */
export function hintsOf({ url, directory, clusters, pids, instances }: Scene): Hint[] {
  const hints: Hint[] = [{ command: `. ${directory}/env`, effect: 'run this first' }];
  const host = instances.find(
    ({ service, state, node }) => service === 'web' && state === 'RUNNING' && pids.has(node),
  );
  if (host)
    hints.push({
      command: `kill -9 ${pids.get(host.node)}`,
      effect: `kill ${host.node}, watch ${host.id} move`,
    });
  const names = [
    'root',
    ...clusters.flatMap(({ name, nodes }) => [name, ...nodes.map((node) => `${name}/${node}`)]),
  ];
  const dead = names.find((name) => !pids.has(name));
  if (dead)
    hints.push({
      command: `tendril up --data-dir $DEMO/${dead.replace('/', '-')}`,
      effect: `restart ${dead}`,
    });
  hints.push({ command: 'tendril scale web 5', effect: 'run five instances' });
  if (host) {
    const elsewhere = clusters.find(({ name }) => !host.node.startsWith(`${name}/`))?.name ?? '';
    hints.push({
      command: `tendril migrate ${host.id} --to ${elsewhere}`,
      effect: 'move it to another site',
    });
  }
  hints.push(
    { command: 'tendril logs web -f', effect: 'follow the logs' },
    { command: `curl -K ${directory}/curl ${url}/v1/services`, effect: '' },
    { command: 'tendril get nodes', effect: 'list all nodes' },
    { command: 'tendril describe service web', effect: 'show details and events' },
  );
  return hints;
}

function drawHints(scene: Scene, size: Size, paint: Painter): string[] {
  const hints = hintsOf(scene);
  const width = Math.min(
    44,
    Math.max(...hints.filter(({ effect }) => effect !== '').map(({ command }) => command.length)) +
      2,
  );
  return [
    paint.dim('IN ANOTHER TERMINAL'),
    ...hints.map(({ command, effect }) => {
      const room = size.columns - Math.max(width, command.length + 2);
      return effect === '' || room < 8
        ? command
        : `${pad(command, width)}${command.length >= width ? '  ' : ''}${paint.dim(cut(effect, room))}`;
    }),
  ];
}

function drawEvents({ events, nowMs }: Scene, size: Size, paint: Painter, rows: number): string[] {
  const lines = events.slice(-(rows - 1)).map(({ atMs, subject, message, level }) => {
    const text = cut(
      `${pad(subject, 26)}${printable(message).replaceAll('\n', ' ')}`,
      size.columns - 8,
    );
    return `${paint.dim(pad(formatAge(nowMs - atMs), 8))}${level === 'warning' ? paint.warn(text) : text}`;
  });
  return lines.length === 0 ? [] : [paint.dim('EVENTS'), ...lines];
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour starts with one
const COLOUR = /\u001b\[\d+m/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the same
const COLOUR_OR_CHARACTER = /\u001b\[\d+m|./gsu;

/** The visible length, without colours. */
function lengthOf(text: string): number {
  return text.replace(COLOUR, '').length;
}

function pad(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - lengthOf(text)));
}

function cut(text: string, width: number): string {
  if (lengthOf(text) <= width) return text;
  let length = 0;
  let kept = '';
  for (const [part] of text.matchAll(COLOUR_OR_CHARACTER)) {
    if (part.length > 1 && part.startsWith('\u001b')) kept += part;
    else if (++length < width) kept += part;
    else if (length === width) kept += '…';
  }
  return kept;
}
