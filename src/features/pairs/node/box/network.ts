/** The addresses of a box: its own on the LAN, the mirror's, and the floating one. */
import { existsSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { readOrNull } from '../../../../adapters/shared/linux/proc.ts';
import {
  isSameNetwork,
  LAN_PREFIX,
  lanAddressOf,
  mirrorAddressOf,
  withoutPrefix,
} from '../../core/addresses.ts';
import type { BoxId } from '../../core/rules.ts';
import { RUN_FOLDER } from '../paths.ts';
import type { PairRecord } from './record.ts';
import { run, succeeds } from './run.ts';

const TUNNEL = 'tendril-pair';
const TUNNEL_PORT = 7446;

/** The interface that has an address in the same network. */
export function findLan(address: string): string | undefined {
  return Object.entries(networkInterfaces()).find(([, all = []]) =>
    all.some(({ cidr, internal }) => !internal && cidr !== null && isSameNetwork(cidr, address)),
  )?.[0];
}

/** Whether another machine answers ARP for the address. Takes two seconds if none does. */
export async function isAnswered(lan: string, address: string): Promise<boolean> {
  const words = ['-D', '-q', '-c', '2', '-w', '2', '-I', lan, withoutPrefix(address)];
  return run('arping', ...words).then(
    () => false,
    (error: Error) => (error.cause as { readonly code?: unknown }).code === 1,
  );
}

export function hasCarrier(lan: string): boolean {
  return readOrNull(`/sys/class/net/${lan}/carrier`)?.trim() === '1';
}

export async function setLanAddress(lan: string, box: BoxId, isHeld: boolean): Promise<void> {
  const address = [`${lanAddressOf(box)}/${LAN_PREFIX}`, 'dev', lan, 'scope', 'link'];
  if (isHeld) await run('ip', 'address', 'replace', ...address);
  else await succeeds('ip', 'address', 'delete', ...address);
}

export class BoxNetwork {
  readonly #read: () => PairRecord;
  /** What has been set up, as text. */
  #links = '';
  #isFloating: boolean | undefined;

  constructor(read: () => PairRecord) {
    this.#read = read;
  }

  /** Undefined until it has been set, because an earlier agent may have left the address. */
  get isFloating(): boolean | undefined {
    return this.#isFloating;
  }

  /** Sets up the way to the other box, and again if a network manager has flushed an address. */
  async ensureLinks(): Promise<void> {
    const { lan, partner, privateKey, self, settings } = this.#read();
    const link = settings.cable ?? TUNNEL;
    const wanted = `${partner?.id} ${partner?.publicKey}`;
    const isIntact = !lacks(lan, lanAddressOf(self.id)) && !lacks(link, mirrorAddressOf(self.id));
    if (wanted === this.#links && isIntact) return;
    await setLanAddress(lan, self.id, true);
    if (partner && link === TUNNEL) {
      if (!existsSync(`/sys/class/net/${TUNNEL}`))
        await run('ip', 'link', 'add', TUNNEL, 'type', 'wireguard');
      const file = join(RUN_FOLDER, 'wireguard.conf');
      const lines = [
        ...['[Interface]', `PrivateKey = ${privateKey}`, `ListenPort = ${TUNNEL_PORT}`],
        ...['[Peer]', `PublicKey = ${partner.publicKey}`],
        `Endpoint = ${lanAddressOf(partner.id)}:${TUNNEL_PORT}`,
        `AllowedIPs = ${mirrorAddressOf(partner.id)}/32`,
      ];
      writeFileSync(file, lines.join('\n'), { mode: 0o600 });
      await run('wg', 'syncconf', TUNNEL, file);
    }
    if (partner) {
      const address = `${mirrorAddressOf(self.id)}/${LAN_PREFIX}`;
      await run('ip', 'address', 'replace', address, 'dev', link, 'scope', 'link');
      await run('ip', 'link', 'set', link, 'up');
    }
    this.#links = wanted;
  }

  async setFloating(isHeld: boolean): Promise<void> {
    const { lan, settings } = this.#read();
    if (isHeld === this.#isFloating && !(isHeld && lacks(lan, withoutPrefix(settings.address))))
      return;
    if (isHeld) await run('ip', 'address', 'replace', settings.address, 'dev', lan);
    else await succeeds('ip', 'address', 'delete', settings.address, 'dev', lan);
    this.#isFloating = isHeld;
    this.announce();
  }

  /** Gratuitous ARP. Without it, the tills would try the other box for half a minute. */
  announce(): void {
    const { lan, settings } = this.#read();
    if (this.#isFloating)
      void succeeds('arping', '-U', '-q', '-c', '3', '-I', lan, withoutPrefix(settings.address));
  }

  async remove(): Promise<void> {
    const { lan, self, settings } = this.#read();
    await this.setFloating(false);
    await setLanAddress(lan, self.id, false);
    const address = `${mirrorAddressOf(self.id)}/${LAN_PREFIX}`;
    if (settings.cable) await succeeds('ip', 'address', 'delete', address, 'dev', settings.cable);
    else await succeeds('ip', 'link', 'delete', TUNNEL);
  }
}

/** False for an interface without a carrier, whose addresses are unknown. */
function lacks(device: string, wanted: string): boolean {
  return networkInterfaces()[device]?.every(({ address }) => address !== wanted) ?? false;
}
