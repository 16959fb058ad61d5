/** The routes of a site about its own pair. It begins a pairing, and the agent does the rest. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceProcess } from '../../../adapters/versions/replace-process.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { isAnyAddress, parseListen } from '../../../server/up/listen.ts';
import { allAddresses } from '../../../server/up/own-address.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { readBuiltInHardware } from '../../../services/enrolment/node/hardware.ts';
import type { OwnPair, PairOperation } from '../api/routes.ts';
import { withoutPrefix } from '../core/addresses.ts';
import { listUnmirroredFolders } from '../core/folders.ts';
import { findMachineObstacles, findSiteObstacles, type SiteFacts } from '../core/obstacles.ts';
import type { PairOrder, PairResponse } from '../core/schema.ts';
import { callAgent } from './agent-client.ts';
import { readMachineFacts, refuseObstacles } from './box/machine-facts.ts';
import { findLan, isAnswered } from './box/network.ts';
import { createBox, newSecret, PairFile } from './box/record.ts';
import { run } from './box/run.ts';
import { FAILURE_FILE, homeOf, isPairedNode, RUN_FOLDER, readFailure } from './paths.ts';
import { pairsInProcess } from './up.ts';

/** Time for the response to be sent before the node stops. */
const RESPONSE_MS = 200;

export class SiteService implements OwnPair {
  readonly #components: ReplicaFeatureComponents;
  readonly #settings: NodeSettings;

  constructor(components: ReplicaFeatureComponents, settings: NodeSettings) {
    this.#components = components;
    this.#settings = settings;
  }

  async read(): Promise<PairResponse> {
    if (isPairedNode()) return callAgent('status', {});
    if (this.#settings.services.get(pairsInProcess).isPairing)
      throw new CodedError('unavailable', 'the node is restarting');
    return { pair: null, ...readFailure() };
  }

  async prepare(order: PairOrder): Promise<() => Promise<void>> {
    if (!isPairedNode()) return this.#preparePairing(order);
    const { offline, ...fixed } = order;
    const { pair } = await this.read();
    const isSame =
      (fixed.address ?? pair?.address) === pair?.address &&
      (fixed.bytes ?? pair?.bytes) === pair?.bytes;
    if (!isSame)
      throw new CodedError('conflict', 'to change its address or its size, unpair the site first');
    return async () => offline && callAgent('configure', { offline });
  }

  invite(): Promise<string> {
    this.#requirePair();
    return callAgent('invite', {});
  }

  async begin(operation: PairOperation): Promise<void> {
    this.#requirePair();
    if (operation !== 'discard') this.#requireStoppable();
    await callAgent(operation, {});
  }

  #requirePair(): void {
    if (!isPairedNode()) throw new CodedError('conflict', 'the site is not paired');
  }

  #requireStoppable(): void {
    const { instances } = this.#settings.services.get(pairsInProcess);
    if (instances?.holds.active.length)
      throw new CodedError('conflict', 'a snapshot, a restore or a move is using its volumes');
    if (instances?.core.locks.isAnyHeld)
      throw new CodedError('conflict', 'a program at the site holds an update lock');
  }

  async #preparePairing(order: PairOrder): Promise<() => Promise<void>> {
    const { address, cable, device, offline = 'manual' } = order;
    const { directory, profile, services } = this.#settings;
    if (address === undefined || (device === undefined) === (order.bytes === undefined))
      throw new CodedError(
        'invalid_request',
        'a new pair needs --address, and either --size or --device',
      );
    const machine = await readMachineFacts({ cable, device, directory });
    const bytes = order.bytes ?? machine.storage.bytes;
    const lan = findLan(address);
    const site = await this.#readSiteFacts(address, lan);
    const obstacles = [...findMachineObstacles(machine, bytes), ...findSiteObstacles(site, bytes)];
    if (cable !== undefined && cable === lan)
      obstacles.push(`${cable} is its LAN, not a direct cable`);
    refuseObstacles(this.#components.core.state.name, obstacles);
    this.#requireStoppable();
    const box = createBox(await readBuiltInHardware(profile.serialFrom));
    return async () => {
      const service = services.get(pairsInProcess);
      if (service.isPairing) throw new CodedError('conflict', 'the site is pairing');
      service.isPairing = true;
      mkdirSync(RUN_FOLDER, { recursive: true, mode: 0o700 });
      for (const path of [FAILURE_FILE, join(homeOf(directory), 'mirror')])
        rmSync(path, { force: true });
      await PairFile.create({
        ...box,
        settings: { directory, uid: profile.uid, address, bytes, cable, offline },
        lan: lan ?? '',
        device,
        partner: null,
        secret: newSecret(),
        term: { epoch: 1, active: box.self.id, arbiter: { type: 'active' } },
        setup: 'copy',
      }).catch((error: unknown) => {
        service.isPairing = false;
        throw error;
      });
      const restart = () => service.restart(() => replaceProcess(process.env));
      this.#components.clock.startTimer(RESPONSE_MS, restart);
    };
  }

  async #readSiteFacts(address: string, lan: string | undefined): Promise<SiteFacts> {
    const { containers, directory, profile, services } = this.#settings;
    const floating = withoutPrefix(address);
    const own = allAddresses();
    const isOwn = (host: string | undefined) => host !== undefined && host !== floating;
    const { host } = parseListen(profile.listen);
    const flags = {
      '--listen': !isAnyAddress(host) && !host.startsWith('127.') && isOwn(host),
      '--address': isOwn(profile.address),
    };
    const assignments = services.get(pairsInProcess).instances?.core.assignments ?? [];
    const mounts = (await run('findmnt', '--list', '--noheadings', '--output', 'TARGET')).split(
      '\n',
    );
    const links = readdirSync(directory, { withFileTypes: true }).filter((one) =>
      one.isSymbolicLink(),
    );
    // du also fails if a file vanishes meanwhile, and prints the size anyway.
    const usage = await run('sh', '-c', 'du -sxB1 "$0" || true', directory);
    return {
      hasParent: profile.parent !== null,
      replicas: this.#components.core.state.replicas.size,
      hasExternalLog: profile.log !== undefined,
      usesEngine: containers === 'engine',
      ownAddressFlags: Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? flag : [])),
      foldersOutside: assignments.flatMap(({ service, spec }) =>
        listUnmirroredFolders(spec, directory).map((path) => `${path} (${service})`),
      ),
      detours: [
        ...mounts.filter((path) => path.startsWith(`${directory}/`)),
        ...links.map(({ name }) => join(directory, name)),
      ],
      usedBytes: Number.parseInt(usage, 10),
      address: {
        text: address,
        isOnLan: lan !== undefined,
        isTaken: own.includes(floating) || (lan !== undefined && (await isAnswered(lan, address))),
      },
    };
  }
}
