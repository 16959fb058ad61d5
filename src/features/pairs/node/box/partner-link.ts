/**
 * The connection between the two agents: TLS with a pre-shared key. Each agent dials the other and
 * sends its report twice a second, so that silence means something.
 */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { uptime } from 'node:os';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import * as z from 'zod/mini';
import { dial, startTls } from '../../../../io/dial.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { lanAddressOf, mirrorAddressOf } from '../../core/addresses.ts';
import { exchange, readLines, writeLine } from '../lines.ts';
import { boxSchema, type PairRecord, parentSchema, settingsSchema, termSchema } from './record.ts';

const PORT = 7445;
const REPORT_MS = 500;
const SILENCE_MS = 2_500;
const REQUEST_MS = 30_000;

const reportSchema = z.object({
  term: termSchema,
  wantsNewTerm: z.boolean(),
  hasGoodDisk: z.boolean(),
  isLinked: z.boolean(),
  /** Why the box could not serve now, as the rest of a sentence about it. */
  obstacle: z.string(),
  /** Why the box could not ask the parent, likewise. */
  callProblem: z.string(),
  seesRouter: z.boolean(),
  software: z.string(),
  /** Why the agent's latest upgrade has failed. */
  upgradeFailure: z.optional(
    z.object({ version: z.string(), problem: z.string(), atMs: z.number() }),
  ),
  /** What the standby takes from the active box. */
  shared: z.object({
    offline: settingsSchema.shape.offline,
    parent: z.optional(parentSchema),
    witness: z.nullable(z.string()),
    /** The version of the node. */
    software: z.string(),
  }),
});
export type AgentReport = z.output<typeof reportSchema>;

const requestSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('reports'), uptimeMs: z.number() }),
  z.object({ type: z.literal('join'), box: boxSchema }),
  z.object({ type: z.enum(['program', 'upgrade']), version: z.string() }),
  z.object({ type: z.enum(['reboot', 'discard', 'leave']) }),
]);
export type PeerRequest = z.output<typeof requestSchema>;

export function dialBox(host: string, identity: 'pair' | 'invitation', secret: string): TLSSocket {
  // Without a CA, only the key can authenticate the server.
  const socket = startTls(dial({ host, port: PORT, noDelay: true }), {
    ca: [],
    minVersion: 'TLSv1.3',
    pskCallback: () => ({ identity, psk: Buffer.from(secret, 'base64url') }),
    checkServerIdentity: () => undefined,
  });
  return socket.on('error', () => socket.destroy()).setTimeout(REQUEST_MS, () => socket.destroy());
}

export interface PartnerLinkComponents {
  readonly clock: Clock;
  readonly record: () => PairRecord;
  readonly report: () => AgentReport;
  readonly onReport: () => void;
  readonly serve: (request: Exclude<PeerRequest, { type: 'reports' }>, socket: Socket) => void;
}

export class PartnerLink {
  /** On this box's monotonic clock. */
  heardAtMs = Number.NEGATIVE_INFINITY;
  bootedAtMs = Number.NEGATIVE_INFINITY;
  readonly #components: PartnerLinkComponents;
  readonly #server: Server;
  /** The secret with which each client has authenticated. */
  readonly #secrets = new WeakMap<Socket, string>();
  #report: AgentReport | null = null;
  #incoming: Socket | null = null;
  #outgoing: { readonly socket: Socket; sent: string; ackedAtMs: number } | null = null;
  #cancelTimer = (): void => undefined;

  constructor(components: PartnerLinkComponents) {
    this.#components = components;
    const pskCallback = (socket: TLSSocket, identity: string) => {
      const { invitation, secret } = components.record();
      const isInvited = invitation && components.clock.nowMs() < invitation.untilMs;
      const key = identity === 'pair' ? secret : isInvited ? invitation.secret : undefined;
      if (key !== undefined) this.#secrets.set(socket, key);
      return key === undefined ? null : Buffer.from(key, 'base64url');
    };
    const options = { ciphers: 'TLS_CHACHA20_POLY1305_SHA256', minVersion: 'TLSv1.3' } as const;
    this.#server = createServer({ ...options, pskCallback, handshakeTimeout: 5_000 }, (socket) =>
      this.#accept(socket),
    ).on('tlsClientError', (_, socket) => socket.destroy());
  }

  async start(): Promise<void> {
    await once(this.#server.listen(PORT, '0.0.0.0'), 'listening');
    const repeat = () => {
      this.send(true);
      this.#cancelTimer = this.#components.clock.startTimer(REPORT_MS, repeat);
    };
    repeat();
  }

  close(): void {
    this.#cancelTimer();
    this.#server.close();
    this.forget();
  }

  /** The partner's latest report, or null while it is silent. */
  get report(): AgentReport | null {
    return this.#components.clock.elapsedMs() - this.heardAtMs < SILENCE_MS ? this.#report : null;
  }

  forget(): void {
    this.#report = null;
    this.#incoming?.destroy();
    this.#outgoing?.socket.destroy();
  }

  /** Sends the report if it has changed. Otherwise, `isDue` sends an empty line. */
  send(isDue = false): void {
    const { clock, record, report } = this.#components;
    if (!record().partner) return;
    const nowMs = clock.elapsedMs();
    // TCP would back off for minutes, and a restarted box has forgotten the connection anyway.
    if (this.#outgoing && nowMs - this.#outgoing.ackedAtMs > 2 * SILENCE_MS)
      this.#outgoing.socket.destroy();
    if (!this.#outgoing || this.#outgoing.socket.destroyed) {
      if (!isDue) return;
      const outgoing = { socket: this.#dial(), sent: '', ackedAtMs: nowMs };
      outgoing.socket.on('data', () => {
        outgoing.ackedAtMs = clock.elapsedMs();
      });
      writeLine(outgoing.socket, { type: 'reports', uptimeMs: uptime() * 1_000 });
      this.#outgoing = outgoing;
    }
    const text = JSON.stringify(report());
    const isNew = text !== this.#outgoing.sent;
    if (isNew || isDue) this.#outgoing.socket.write(isNew ? `${text}\n` : '\n');
    this.#outgoing.sent = text;
  }

  #dial(): TLSSocket {
    const { partner, secret, settings } = this.#components.record();
    const addressOf = settings.cable ? mirrorAddressOf : lanAddressOf;
    return dialBox(addressOf(partner?.id ?? 0), 'pair', secret);
  }

  request(request: PeerRequest): Promise<unknown> {
    return exchange(
      this.#dial(),
      request,
      this.#components.record().partner?.name ?? 'the partner',
    );
  }

  /** The tar archive of a version that the other box has in its data directory. */
  download(version: string): Socket {
    const socket = this.#dial();
    writeLine(socket, { type: 'program', version });
    return socket;
  }

  #accept(socket: TLSSocket): void {
    const { clock, onReport, record, serve } = this.#components;
    let first: PeerRequest | undefined;
    socket.setNoDelay().setTimeout(REQUEST_MS, () => socket.destroy());
    readLines(socket, (line) => {
      const isFirst = first === undefined;
      first ??= requestSchema.safeParse(line).data;
      const { invitation, secret } = record();
      const needed = first?.type === 'join' ? invitation?.secret : secret;
      if (!first || !needed || this.#secrets.get(socket) !== needed) return void socket.destroy();
      if (first.type !== 'reports') return isFirst ? serve(first, socket) : undefined;
      if (isFirst) {
        this.#incoming?.destroy();
        this.#incoming = socket;
        this.bootedAtMs = clock.elapsedMs() - first.uptimeMs;
        return;
      }
      if (socket.destroyed) return;
      socket.write('\n');
      const { data } = reportSchema.safeParse(line);
      this.heardAtMs = clock.elapsedMs();
      if (!data) return;
      this.#report = data;
      onReport();
    });
  }
}
