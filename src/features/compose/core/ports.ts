/** The ports of a service, from `ports` and `expose`. */

import { toName } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { PortSpec } from '../../../core/model/spec/service.ts';
import type { ApplicationDraft, ManifestDraft } from './draft.ts';
import type { ComposeField } from './field.ts';

interface PortDraft {
  readonly name?: string | undefined;
  readonly containerPort: number;
  readonly hostPort?: number | undefined;
  readonly hostAddress?: string | undefined;
  readonly protocol: string;
  readonly reach?: PortSpec['reach'];
}

const LOOPBACK = /^(?:127\.0\.0\.1|::1|localhost)$/;
const ANY = /^(?:0\.0\.0\.0|::)?$/;

/** Call this after the networks, because only a container with its own network has ports. */
export function convertPorts(draft: ManifestDraft, { isSpread }: ApplicationDraft): void {
  const [published, exposed] = [draft.field.at('ports'), draft.field.at('expose')];
  if (draft.get('hostNetwork') || draft.get('noNetwork') || draft.get('networkOf')) {
    for (const field of [published, exposed].filter(({ isBlank }) => !isBlank))
      if (field === published && draft.get('networkOf'))
        field.refuse('the service uses the network of another service: publish the ports there');
      else field.note(`has no effect with network_mode: ${draft.field.at('network_mode').value}`);
    return;
  }
  const ports = new Map<string, [PortDraft, ComposeField]>();
  for (const item of published.items())
    for (const port of readPorts(item)) {
      // A file may publish a port once for IPv4 and once for IPv6.
      const key = JSON.stringify({ ...port, name: undefined });
      if (ports.set(key, [port, item]).size <= limits.ports) continue;
      published.refuse(`a service has at most ${limits.ports} ports`);
      return;
    }
  const keyOf = ({ containerPort, protocol }: PortDraft) => `${containerPort}/${protocol}`;
  const listed = new Set([...ports.values()].map(([port]) => keyOf(port)));
  for (const item of exposed.items()) {
    const [target, protocol] = item.text()?.split('/') ?? [];
    const range = readPorts(item.withEntries({ target, protocol }));
    if (ports.size + range.length > limits.ports)
      item.note(`has no effect: a service lists at most ${limits.ports} ports`);
    else
      for (const port of range.filter((one) => !listed.has(keyOf(one))))
        ports.set(keyOf(port), [{ ...port, reach: 'services' }, item]);
  }
  if (isSpread && ports.size === 0)
    draft.field.note('other services cannot connect to it: list its ports in expose');
  const names = new Set<string>();
  for (const [port, item] of ports.values()) {
    const wanted = toName(port.name ?? `${port.protocol}-${port.containerPort}`);
    const name = names.has(wanted) ? `${wanted}-${names.size}` : wanted;
    names.add(name);
    draft.add('ports', { ...port, name }, item);
  }
}

/** Expands an entry to its ports. Returns at most one port more than a service can have. */
function readPorts(item: ComposeField): PortDraft[] {
  const protocol = item.at('protocol').word()?.toLowerCase() ?? 'tcp';
  const address = item.at('host_ip').word() ?? '';
  const published = item.at('published').word() ?? '0';
  const inside = parseRange(item.at('target').word() ?? '');
  const outside = published === '0' ? [] : parseRange(published);
  if (inside === null || outside === null)
    item.refuse('expected a port such as 80, "8080:80" or "127.0.0.1:8080:80/udp"');
  else if (protocol !== 'tcp' && protocol !== 'udp')
    item.refuse(`${protocol} is neither tcp nor udp`);
  else if (inside.length > 1 && outside.length > 0 && outside.length !== inside.length)
    item.refuse('expected the same number of host ports and container ports');
  else {
    if (outside.length > inside.length) item.note(`always uses the host port ${outside[0]}`);
    for (const _ of inside) item.count(null);
    return inside.map((containerPort, index) => ({
      name: item.at('name').word(),
      containerPort,
      protocol,
      hostPort: outside[index],
      hostAddress: ANY.test(address) || LOOPBACK.test(address) ? undefined : address,
      // Docker also opens a port that has no fixed number, which a manifest would close.
      reach: LOOPBACK.test(address) ? 'node' : outside.length === 0 ? 'network' : undefined,
    }));
  }
  return [];
}

/** Expands a range such as `8000-8002`. Returns null if it is not a valid range. */
function parseRange(text: string): number[] | null {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const length = Math.min(Number(to) - Number(from) + 1, limits.ports + 1);
  if (from === undefined || length < 1) return null;
  return Array.from({ length }, (_, index) => Number(from) + index);
}
