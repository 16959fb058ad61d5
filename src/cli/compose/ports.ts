/** The ports of a service, from `ports` and `expose`. */
import { limits } from '../../core/base/limits/limits.ts';
import type { Place } from './place.ts';
import type { ComposeService, LongPort } from './schema.ts';

export interface DeclaredPort {
  readonly name: string;
  readonly containerPort: number;
  readonly hostPort?: number;
  readonly protocol: 'tcp' | 'udp';
  /** Who can connect: only the same machine, or only services that use this one. */
  readonly reach?: 'node' | 'services';
}
type UnnamedPort = Omit<DeclaredPort, 'name'> & { readonly name?: string | undefined };

/** `[ADDRESS:][HOST:]CONTAINER[/PROTOCOL]`. An IPv6 address has brackets. */
const SHORT = /^(?:(?:(\[[^\]]*\]|[^:]+):)?([\d-]*):)?([\d-]+)(?:\/(\w+))?$/;
const LOOPBACK = /^(?:127\.[\d.]+|::1|localhost)$/;
const ANY = /^(?:0\.0\.0\.0|::)?$/;

export function portsOf(
  { expose, ports }: Pick<ComposeService, 'expose' | 'ports'>,
  place: Place,
): DeclaredPort[] {
  const found: UnnamedPort[] = [];
  for (const [section, written] of Object.entries({ ports, expose }))
    for (const [index, text] of written.entries())
      for (const port of publishedPorts(text, place.at(section, index))) {
        const isSame = ({ containerPort, protocol }: UnnamedPort) =>
          containerPort === port.containerPort && protocol === port.protocol;
        if (section === 'ports') found.push(port);
        else if (!found.some(isSame)) found.push({ ...port, reach: 'services' });
        if (found.length <= limits.ports) continue;
        place.at(section).refuse(`a service has at most ${limits.ports} ports`);
        return [];
      }
  return withNames(found);
}

function withNames(ports: readonly UnnamedPort[]): DeclaredPort[] {
  const names = new Set<string>();
  return ports.map((port) => {
    const wanted = port.name ?? `${port.protocol}-${port.containerPort}`;
    const name = names.has(wanted) ? `${wanted}-${port.hostPort ?? names.size}` : wanted;
    names.add(name);
    return { ...port, name };
  });
}

function publishedPorts(port: string | number | LongPort, place: Place): UnnamedPort[] {
  const long = typeof port === 'object' ? port : longForm(String(port));
  if (long === null) {
    place.refuse('expected a port such as 80, "8080:80" or "127.0.0.1:8080:80/udp"');
    return [];
  }
  const { host_ip: address = '', name, protocol = 'tcp' } = long;
  const inside = rangeOf(String(long.target));
  const outside = long.published ? rangeOf(String(long.published)) : null;
  if (protocol !== 'tcp' && protocol !== 'udp') place.refuse(`${protocol} is neither tcp nor udp`);
  else if (inside === null || (long.published && outside?.length !== inside.length))
    place.refuse('expected the same number of host ports and container ports');
  else if (!ANY.test(address) && !LOOPBACK.test(address))
    place.refuse(
      `a port cannot be bound to ${address}, because addresses differ between nodes: remove the address`,
    );
  else
    return inside.map((containerPort, index) => ({
      containerPort,
      name,
      protocol,
      ...(outside && { hostPort: outside[index] }),
      ...(LOOPBACK.test(address) && { reach: 'node' }),
    }));
  return [];
}

interface PortRange extends Omit<LongPort, 'target'> {
  readonly target: string | number;
}

function longForm(text: string): PortRange | null {
  const [, address = '', published, target, protocol] = SHORT.exec(text) ?? [];
  if (target === undefined) return null;
  return { host_ip: address.replace(/^\[|\]$/g, ''), published, target, protocol };
}

/** Expands a range such as `8000-8002` to its ports. Returns null if it is not a valid range. */
function rangeOf(text: string): number[] | null {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const length = Number(to) - Number(from) + 1;
  if (from === undefined || length < 1 || length > 65_535) return null;
  return Array.from({ length }, (_, index) => Number(from) + index);
}
