/** Runs the command of `exec --all-sites` at each site, and turns its frames into events. */
import type { Duplex } from 'node:stream';
import { mapInLanes } from '../../../async/map-in-lanes.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ExecSite } from '../core/exec-sites.ts';
import type { SiteEvent, SiteExit } from '../core/site-events.ts';
import { parseFrame, readFrames, sendHeartbeat } from '../formats/debug-frames.ts';

/** JSON takes up to six bytes for a character, and an event has to fit `debugFrameBytes`. */
const LINE_LENGTH = 32_000;
const LINE_PIECE = /.{1,32000}/gsu;

export interface SiteCommandComponents {
  readonly clock: Clock;
  readonly open: (path: string) => Promise<Duplex>;
  readonly send: (event: SiteEvent) => Promise<void>;
}

export interface SiteCommandInit {
  readonly parallel: number;
  readonly timeoutMs: number | undefined;
  /** Aborts when the client disconnects, which kills the command. */
  readonly signal: AbortSignal;
}

export async function runAtSites(
  components: SiteCommandComponents,
  sites: readonly ExecSite[],
  init: SiteCommandInit,
): Promise<void> {
  await components.send({ type: 'sites', sites: sites.map(({ name }) => name) });
  await mapInLanes(sites, init.parallel, async (site) => {
    if (!init.signal.aborted) await components.send(await runAtSite(components, site, init));
  });
}

async function runAtSite(
  { clock, open, send }: SiteCommandComponents,
  { isOnline, name: site, path }: ExecSite,
  { signal, timeoutMs }: SiteCommandInit,
): Promise<SiteExit> {
  if (!isOnline) return { type: 'offline', site, problem: 'offline' };
  const lines = { output: new LineSplitter(), errors: new LineSplitter() };
  const sendLines = async (type: keyof typeof lines, bytes?: Buffer) => {
    for (const line of lines[type].take(bytes)) await send({ type, site, line });
  };
  const timeout = new AbortController();
  const ended = AbortSignal.any([signal, timeout.signal]);
  let stream: Duplex | undefined;
  // Without an error, the other end would notice only after it has read all input.
  const reset = () => stream?.on('error', () => undefined).destroy(new Error('the session ended'));
  const beatLater = (): (() => void) =>
    clock.startTimer(limits.debugHeartbeatMs, () => {
      if (stream) sendHeartbeat(stream);
      cancelHeartbeat = beatLater();
    });
  let cancelHeartbeat = beatLater();
  const cancelTimeout = timeoutMs && clock.startTimer(timeoutMs, () => timeout.abort());
  let problem = 'the connection to the site was lost; the command may have run';
  try {
    stream = await open(path);
    ended.addEventListener('abort', reset);
    ended.throwIfAborted();
    for await (const bytes of readFrames(stream)) {
      const frame = parseFrame(bytes);
      if (frame?.type === 'output' || frame?.type === 'errors')
        await sendLines(frame.type, frame.bytes);
      else if (frame?.type === 'exited') return { type: 'exited', site, exitCode: frame.exitCode };
      else if (frame?.type === 'failed')
        return {
          type: 'failed',
          site,
          problem: `${frame.code.replaceAll('_', ' ')}: ${frame.problem}`,
        };
    }
  } catch (error) {
    if (timeout.signal.aborted) problem = 'timed out';
    else if (error instanceof CodedError) problem = error.message;
  } finally {
    cancelHeartbeat();
    if (cancelTimeout) cancelTimeout();
    reset();
    await sendLines('output');
    await sendLines('errors');
  }
  return { type: 'failed', site, problem };
}

class LineSplitter {
  readonly #decoder = new TextDecoder();
  #rest = '';

  /** Without `bytes`, the output has ended. An overlong line is split. */
  take(bytes: Buffer | undefined): string[] {
    const lines = (this.#rest + this.#decoder.decode(bytes, { stream: !!bytes })).split('\n');
    const last = lines.at(-1) ?? '';
    const isHeld = bytes ? last.length <= LINE_LENGTH : last === '';
    this.#rest = isHeld ? (lines.pop() ?? '') : '';
    return lines.flatMap((line) => line.match(LINE_PIECE) ?? '');
  }
}
