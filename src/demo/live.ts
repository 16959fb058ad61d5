/** Shows the running demo: as an updated table on a terminal, else as lines. */
import { setTimeout as delay } from 'node:timers/promises';
import { DashboardProxy } from '../cli/dashboard/dashboard-proxy.ts';
import type { Painter } from '../cli/output/painter.ts';
import { printable } from '../cli/shell.ts';
import { formatChildState } from '../core/model/child-state.ts';
import type { ChildView, EventView, InstanceView } from '../core/model/views/views.ts';
import { dataDirectoryOf, type Edge } from './edge.ts';
import { drawFrame, hintsOf, type Scene, type Size } from './frame.ts';
import { ROOT } from './plan.ts';
import { findNodes } from './processes.ts';
import { Screen } from './screen.ts';

const UPDATE_MS = 300;

/** A terminal, or another output. */
export type Terminal = NodeJS.WriteStream;

interface DemoState {
  readonly children: ReadonlyMap<string, ChildView>;
  readonly instances: readonly InstanceView[];
  readonly events: readonly EventView[];
}

/** Resolves when `signal` aborts. */
export async function showLive(
  edge: Edge,
  notes: readonly string[],
  {
    output,
    paint,
    signal,
  }: { readonly output: Terminal; readonly paint: Painter; readonly signal: AbortSignal },
): Promise<void> {
  const startedAtMs = Date.now();
  let answeredAtMs = startedAtMs;
  let state: DemoState = await load(edge);
  let dashboardLink = '';
  const dashboard = new DashboardProxy(edge.client.transport, (link) => {
    dashboardLink = link;
  });
  await dashboard.open(0);
  const sceneNow = (): Scene => ({
    ...state,
    url: edge.url,
    dashboardLink,
    directory: edge.directory,
    clusters: edge.sites.map(({ cluster, nodes }) => ({ name: cluster, nodes })),
    pids: pidsOf(edge),
    notes,
    startedAtMs,
    nowMs: Date.now(),
    answeredAtMs,
  });
  const view = output.isTTY ? new TableView(output, paint) : new LineView(output);
  // A request may take long if the root has failed. Drawing does not wait for it.
  const loading = (async () => {
    while (!signal.aborted) {
      try {
        state = await load(edge);
        answeredAtMs = Date.now();
      } catch {
        // The screen shows the age of the data.
      }
      await pause(signal);
    }
  })();
  try {
    while (!signal.aborted) {
      view.show(sceneNow());
      await pause(signal);
    }
  } finally {
    view.end();
    dashboard.close();
  }
  await loading;
}

function pause(signal: AbortSignal): Promise<void> {
  return delay(UPDATE_MS, undefined, { signal }).catch(() => undefined);
}

async function load({ client }: Edge): Promise<DemoState> {
  const [nodes, clusters, instances, events] = await Promise.all([
    client.nodes(),
    client.clusters(),
    client.instances(),
    client.events(),
  ]);
  return {
    children: new Map([...nodes.items, ...clusters].map((child) => [child.name, child])),
    instances,
    events,
  };
}

function pidsOf({ directory, sites }: Edge): ReadonlyMap<string, number> {
  const running = findNodes(directory);
  const names = [
    ROOT,
    ...sites.flatMap(({ cluster, nodes }) => [
      cluster,
      ...nodes.map((node) => `${cluster}/${node}`),
    ]),
  ];
  return new Map(
    names.flatMap((name) => {
      const pid = running.get(dataDirectoryOf(directory, name));
      return pid === undefined ? [] : [[name, pid] as const];
    }),
  );
}

class TableView {
  readonly #output: Terminal;
  readonly #paint: Painter;
  readonly #screen: Screen;
  #size: Size = { columns: 80, rows: 24 };

  constructor(output: Terminal, paint: Painter) {
    this.#output = output;
    this.#paint = paint;
    this.#screen = new Screen(output);
  }

  show(scene: Scene): void {
    const { columns, rows } = this.#output;
    if (columns !== this.#size.columns || rows !== this.#size.rows) this.#screen.clear();
    this.#size = { columns, rows };
    this.#screen.draw(drawFrame(scene, this.#size, this.#paint));
  }

  end(): void {
    this.#screen.leave();
  }
}

class LineView {
  readonly #output: Terminal;
  readonly #shown = new Map<string, string>();
  #first = true;

  constructor(output: Terminal) {
    this.#output = output;
  }

  show(scene: Scene): void {
    if (this.#first) this.#introduce(scene);
    this.#first = false;
    this.#showState('dashboard', scene.dashboardLink);
    for (const [name, { state }] of scene.children) this.#showState(name, formatChildState(state));
    for (const { id, state, node, endpoints, reason } of scene.instances) {
      const at = endpoints.map(({ address, port }) => ` at ${address}:${port}`).join('');
      this.#showState(
        id,
        `${state}${node ? ` on ${node}` : ''}${state === 'RUNNING' ? at : ''}${reason ? `: ${printable(reason)}` : ''}`,
      );
    }
  }

  end(): void {}

  #introduce(scene: Scene): void {
    const lines = [`API ${scene.url}`, ...scene.notes, 'In another terminal:'];
    for (const { command, effect } of hintsOf(scene))
      lines.push(`  ${command}${effect ? `    # ${effect}` : ''}`);
    this.#output.write(`${lines.join('\n')}\n`);
  }

  #showState(name: string, state: string): void {
    if (this.#shown.get(name) === state) return;
    this.#shown.set(name, state);
    this.#output.write(`${new Date().toISOString().slice(11, 19)} ${name} ${state}\n`);
  }
}
