/** The machines and services of the chain of shops. */

export const SITES = ['ulm', 'graz', 'jena'] as const;
export type ShopName = (typeof SITES)[number];

/** The root. It runs no services. */
export const HQ = 'hq';

/** The machines of each site. The first one is the site's orchestrator, and has its name. */
export const BOXES = {
  ulm: ['ulm'],
  graz: ['graz'],
  jena: ['jena', 'jena-2'],
} as const satisfies Record<ShopName, readonly string[]>;
export type BoxName = (typeof BOXES)[ShopName][number];
export type MachineName = BoxName | typeof HQ;

export const SERVICES = ['db', 'mqtt', 'till', 'reports'] as const;
export type ShopService = (typeof SERVICES)[number];

/** A service that exists only for the round in which it moves between the boxes of a site. */
export const LEDGER = 'ledger';

/**
 * Whether `db`, `mqtt` and `till` are separate services, or one application from a Compose file.
 */
export type ShopFormat = 'manifests' | 'compose';

/** The name of the Compose project, and its services. */
export const PROJECT = 'shop';
export const MEMBERS = ['db', 'mqtt', 'till'] as const satisfies readonly ShopService[];

export function isMember(service: ShopService, format: ShopFormat): boolean {
  return format === 'compose' && service !== 'reports';
}

/** The name under which Tendril knows the service. */
export function nameOf(service: ShopService, format: ShopFormat): string {
  return isMember(service, format) ? `${PROJECT}-${service}` : service;
}

/** The services that are rolled back and deleted together with this one, including itself. */
export function unitOf(service: ShopService, format: ShopFormat): readonly ShopService[] {
  return isMember(service, format) ? MEMBERS : [service];
}

/** How commands name the result of `unitOf`. */
export function referenceTo(service: ShopService, format: ShopFormat): string {
  return isMember(service, format) ? `application/${PROJECT}` : `service/${service}`;
}

/** Where a container keeps its data: in `volumes`, in `mounts`, or in its image's `VOLUME`. */
export const STORAGE_KINDS = ['volume', 'host folder', 'image volume'] as const;
export type StorageKind = (typeof STORAGE_KINDS)[number];

/** The `update` of a release that never becomes ready, so that it fails within a round. */
export const HANGING_UPDATE = { deadline: '20s' } as const;

/** The only site that runs `reports`, which has `replicas: 1`. */
export const HEAD_OFFICE = 'ulm';

export function sitesOf(service: ShopService): readonly ShopName[] {
  return service === 'reports' ? [HEAD_OFFICE] : SITES;
}

export function servicesAt(site: ShopName): readonly ShopService[] {
  return SERVICES.filter((service) => sitesOf(service).includes(site));
}

/** In a container, the till has a host folder for its receipts. */
export function isStateful(service: ShopService, format: ShopFormat): boolean {
  return service !== 'till' || format === 'compose';
}

export function isContainer(service: ShopService, format: ShopFormat): boolean {
  return service === 'db' || service === 'mqtt' || isMember(service, format);
}

/** The broker needs a label that only the last box of a site has. */
export function listSuitableBoxes(site: ShopName, service: ShopService): readonly BoxName[] {
  return service === 'mqtt' ? BOXES[site].slice(-1) : BOXES[site];
}

/** Returns null for the root. */
export function siteOf(machine: MachineName): ShopName | null {
  return SITES.find((site) => BOXES[site].some((box) => box === machine)) ?? null;
}
