/** `tendril site pair | switch | unpair` */
import { setTimeout as delay } from 'node:timers/promises';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withClient } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { confirmFacts } from '../../../cli/manifest/questions.ts';
import { addExamples, durationOption } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { parseBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { siteViewSchema } from '../../../services/sites/core/schema.ts';
import {
  OFFLINE_MODES,
  type PairOrder,
  type PairResponse,
  pairResponseSchema,
  pairTokenSchema,
} from '../core/schema.ts';
import { TAKEOVER_RISK } from './format-pair.ts';

const GUIDE = 'docs/how-to/pairs.md';
const POLL_MS = 1_000;
/** Any other error is expected while the site is stopped. */
const REFUSALS: readonly string[] = ['forbidden', 'unauthenticated'];

interface CommonFlags {
  readonly yes?: boolean;
  readonly timeout: number;
}

interface PairFlags extends CommonFlags, Omit<PairOrder, 'bytes'> {
  readonly size?: number;
  readonly discardStandby?: boolean;
  readonly dryRun?: boolean;
}

export function register(group: Command, shell: Shell): void {
  const add = <Flags extends CommonFlags>(
    name: string,
    description: string,
    examples: readonly string[],
    work: (site: PairedSite, flags: Flags) => Promise<void>,
  ) => {
    const command = group
      .command(name)
      .description(`${description} See ${GUIDE}.`)
      .argument('<name>', 'name of the site, such as ulm or south/ulm')
      .option('-y, --yes', 'do not ask for confirmation')
      .addOption(
        new Option('--timeout <duration>', 'how long to wait for the site')
          .argParser(durationOption)
          .default(1_800_000, '30m'),
      );
    return addExamples(command, ...examples).action((written: string, flags: Flags) =>
      withClient(shell, command, ({ transport }) =>
        work(new PairedSite(shell, transport, nameOf('site', written), flags), flags),
      ),
    );
  };
  add<PairFlags>(
    'pair',
    'Makes a one-box site the active box of a pair, with one stop to copy its data, and prints the token for the second box. At a paired site, it prints the token for a box that replaces a dead one.',
    [
      'tendril site pair ulm --address 192.168.1.10/24 --size 32Gi > token',
      'tendril site pair ulm > token',
    ],
    pair,
  )
    .option('--address <address>', 'the floating address for the tills, with its prefix length')
    .option('--size <size>', 'keep the mirror in a file of this size', sizeOption)
    .option('--device <path>', 'keep the mirror on this empty partition')
    .option('--cable <interface>', 'mirror over a direct cable at this interface, unencrypted')
    .addOption(
      new Option(
        '--offline <mode>',
        'who allows a takeover without the uplink; manual by default',
      ).choices(OFFLINE_MODES),
    )
    .option('--dry-run', 'only check that the site can be paired')
    .option('--discard-standby', "overwrite the standby's copy after the copies have diverged");
  add<CommonFlags & { acceptLoss?: boolean }>(
    'switch',
    'Stops a paired site, and starts it on its standby. Use it as a drill, or before work on the active box.',
    ['tendril site switch ulm', 'tendril site switch ulm --accept-loss'],
    (site, { acceptLoss }) => (acceptLoss ? takeOver(site) : switchBoxes(site)),
  ).option(
    '--accept-loss',
    'at a site that is down: let the box that waits for a person take over',
  );
  add(
    'unpair',
    'Makes the active box a one-box site again, with one stop to copy its data, and erases the standby.',
    ['tendril site unpair ulm'],
    unpair,
  );
}

function sizeOption(text: string): number {
  const bytes = parseBytes(text);
  if (!bytes || bytes < 2 ** 20)
    throw new InvalidArgumentError('Expected a size with a unit, such as 32Gi.');
  return bytes;
}

async function pair(site: PairedSite, flags: PairFlags): Promise<void> {
  const { address, cable, device, discardStandby, offline, size: bytes } = flags;
  const body: PairOrder = { address, bytes, cable, device, offline };
  const before = (await site.read()).pair;
  if (flags.dryRun) {
    await site.send('PUT', '/v1/pair?dryRun=true', body);
    return site.say(before ? 'is paired already' : 'can be paired');
  }
  if (discardStandby) {
    await site.confirm(`Everything that only ${before?.standby ?? 'the standby'} has is lost.`);
    await site.send('POST', '/v1/pair/discard');
    await site.waitUntil('has not begun to resync', ({ pair }) => pair?.state !== 'diverged');
    return site.say("is overwriting the standby's copy");
  }
  if (!before) {
    await site.send('PUT', '/v1/pair?dryRun=true', body);
    await site.confirm(`${site.name} stops once, for as long as it takes to copy its data.`);
  }
  await site.send('PUT', '/v1/pair', body);
  if (before && offline && !address) return site.say(`has --offline ${offline}`);
  if (!before) site.say('is preparing its mirror, and then stops to copy its data');
  await site.waitUntil('has not finished pairing', ({ pair }) => !!pair && !pair.operation);
  const { token } = accept(pairTokenSchema, await site.send('POST', '/v1/pair/token'));
  site.shell.stdout.write(`${printable(token)}\n`);
  site.say(
    'is waiting for its second box. Save the token in a file there, and run:\n  tendril up --pair --token-file FILE',
  );
}

async function switchBoxes(site: PairedSite): Promise<void> {
  const { box, pair } = await site.read();
  if (pair?.state === 'mirrored')
    await site.confirm(`${site.name} stops on ${pair.active}, and starts on ${pair.standby}.`);
  await site.send('POST', '/v1/pair/switch');
  const isOver = (now: PairResponse) => now.box !== box || !(now.pair?.operation || now.failure);
  if ((await site.waitUntil('has not switched', isOver)).box === box)
    throw new CodedError('conflict', `${site.name} has started again on the same box; see its log`);
  await site.waitUntilReady();
}

async function takeOver(site: PairedSite): Promise<void> {
  const { pair, state } = await site.view();
  if (state === 'online' && !pair) throw new CodedError('conflict', `${site.name} is not paired`);
  if (state === 'online')
    throw new CodedError('conflict', `${site.name} is running; switch it without --accept-loss`);
  await site.confirm(`Continue only if the active box of ${site.name} is off. ${TAKEOVER_RISK}`);
  await site.sendToParent('POST', `/v1/pairs/${site.encodedName}/takeover`);
  site.say('may take over during the next 15 minutes; waiting for the box to call');
  await site.waitUntil('has not called; it may be off or offline', () => true);
  await site.waitUntilReady();
}

async function unpair(site: PairedSite): Promise<void> {
  const { pair } = await site.read();
  if (!pair) return site.say('is not paired');
  await site.confirm(
    `${site.name} stops once, for as long as it takes to copy its data, and continues on ${pair.active}.`,
    `${pair.address} goes away, so the tills have to use the address of that box.`,
  );
  await site.send('DELETE', '/v1/pair');
  const isOver = (now: PairResponse) => !now.pair || !(now.pair.operation || now.failure);
  const { failure, pair: left } = await site.waitUntil('has not finished unpairing', isOver);
  if (left) throw new CodedError('conflict', `${site.name} was interrupted, and is still paired`);
  if (failure) site.shell.stderr.write(`warning: ${printable(failure)}\n`);
  await site.waitUntilReady();
}

class PairedSite {
  readonly shell: Shell;
  readonly name: string;
  readonly encodedName: string;
  readonly #transport: ApiTransport;
  readonly #cluster: readonly string[];
  readonly #flags: CommonFlags;
  readonly #startedMs = performance.now();

  constructor(shell: Shell, transport: ApiTransport, name: string, flags: CommonFlags) {
    this.shell = shell;
    this.name = name;
    this.#transport = transport;
    this.#cluster = [...transport.cluster, ...name.split('/')];
    this.encodedName = encodeURIComponent(this.#cluster.at(-1) ?? '');
    this.#flags = flags;
  }

  send(method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, body?: unknown): Promise<unknown> {
    return this.#transport.json(method, path, { body, cluster: this.#cluster });
  }

  sendToParent(method: 'GET' | 'POST', path: string): Promise<unknown> {
    return this.#transport.json(method, path, { cluster: this.#cluster.slice(0, -1) });
  }

  async read(): Promise<PairResponse> {
    return accept(pairResponseSchema, await this.send('GET', '/v1/pair'));
  }

  async view() {
    return accept(siteViewSchema, await this.sendToParent('GET', `/v1/sites/${this.encodedName}`));
  }

  confirm(...facts: string[]): Promise<void> {
    return confirmFacts(this.shell, facts, this.#flags);
  }

  /** Standard output is for the token alone. */
  say(text: string): void {
    this.shell.stderr.write(`site/${this.name} ${text}\n`);
  }

  async waitUntil(problem: string, isMet: (now: PairResponse) => boolean): Promise<PairResponse> {
    for (; ; await this.#pause(problem)) {
      const now = await this.read().catch(ignoreOutage);
      if (now && isMet(now)) return now;
      if (now?.failure) throw new CodedError('conflict', printable(now.failure));
    }
  }

  /** The first reports after a start still describe the site before its stop. */
  async waitUntilReady(): Promise<void> {
    let problem = 'is not ready';
    for (let ready = 0; ready < 3; await this.#pause(problem)) {
      const view = await this.view().catch(ignoreOutage);
      const isReady =
        view?.state === 'online' && view.counts.readyServices === view.counts.services;
      ready = isReady ? ready + 1 : 0;
      problem = `is not ready${view?.reason ? `: ${printable(view.reason)}` : ''}`;
    }
    const { pair } = await this.read();
    this.say(pair ? `runs on ${printable(pair.active)}` : 'runs on one box');
  }

  async #pause(problem: string): Promise<void> {
    const hint = `The site continues by itself. Check it with: ${this.#transport.program} describe site ${this.name}`;
    if (performance.now() - this.#startedMs > this.#flags.timeout)
      throw new HintedError('timed_out', `${this.name} ${problem}`, [], hint);
    await delay(POLL_MS, undefined, { signal: this.shell.interrupted }).catch(() => undefined);
    if (this.shell.interrupted.aborted) throw new HintedError('timed_out', 'interrupted', [], hint);
  }
}

function ignoreOutage(error: unknown): null {
  if (error instanceof CodedError && !REFUSALS.includes(error.code)) return null;
  throw error;
}
