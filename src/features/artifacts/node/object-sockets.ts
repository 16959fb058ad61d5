/**
 * Gives instances and tasks a socket for the objects that their spec names (ADR 0034), and for the
 * routes of their owner.
 */

import type { Duplex } from 'node:stream';
import { levelOf } from '../../../core/base/ids.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { ObjectUse } from '../../../core/model/object.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ExistingInstances, InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { StartRequest } from '../../../ports/runtime.ts';
import type { SocketRoutes } from '../../../server/worker/node-feature.ts';
import type { ArtifactLoader } from './artifact-loader.ts';

const FOLDER_IN_CONTAINERS = '/run/tendril';

export type ObjectContents = Pick<ArtifactLoader, 'keep' | 'fetch'>;

interface InstanceSocket extends NonNullable<StartRequest['socket']> {
  readonly folder: string;
  readonly name: string;
}

/** An instance or a task that uses objects. */
export interface ObjectProgram {
  readonly id: string;
  /**
   * Everything that decides which objects the program may read. Only programs with the same
   * `access` share their copies, so an id that is reused for another program inherits none.
   */
  readonly access: string;
}

export interface ObjectSocketSupport {
  /** Distinguishes instances from tasks, whose ids encode their level differently. */
  readonly owner: string;
  readonly routes?: readonly SocketRoutes[] | undefined;
  /** See src/adapters/tmpfs/instance-sockets.ts. */
  readonly sockets: {
    open(instance: string, accept: (connection: Duplex) => void): Promise<InstanceSocket>;
    keepOnly(instances: ReadonlySet<string>): void;
    remove(instance: string): void;
    close(): void;
  };
  /** Creates the object server when the first connection arrives. */
  readonly openServer: (contents: ObjectContents) => Promise<{
    /** Answers the requests of an instance or a task. */
    serve(program: ObjectProgram, connection: Duplex): void;
  }>;
}

export class ObjectSockets implements InstanceHook {
  readonly #support: ObjectSocketSupport;
  readonly #contents: ObjectContents;
  /** The path of each open socket, by instance. */
  readonly #paths = new Map<string, string>();
  #server: ReturnType<ObjectSocketSupport['openServer']> | null = null;

  constructor(support: ObjectSocketSupport, contents: ObjectContents) {
    this.#support = support;
    this.#contents = contents;
  }

  /**
   * Reopens the sockets of programs that kept running while tendril restarted, and removes all
   * other sockets.
   */
  async restore({ assigned, running }: ExistingInstances): Promise<void> {
    const { sockets } = this.#support;
    const restored = assigned.filter(
      ({ id, spec = {} }) => running.has(id) && this.#isWanted(spec),
    );
    sockets.keepOnly(new Set(restored.map(({ id }) => id)));
    for (const { id, spec = {} } of restored) await this.#openIfPossible(id, spec);
  }

  /** Adds a socket to the start request if the program has a use for one. */
  async prepare(request: StartRequest): Promise<StartRequest> {
    const { artifacts = [], assignment } = request;
    const { id, spec } = assignment;
    const socket = this.#isWanted(spec) && (await this.#openIfPossible(id, spec));
    if (!socket) return request;
    if (spec.runtime !== 'container')
      return {
        ...request,
        assignment: withSocket(assignment, `${socket.folder}/${socket.name}`),
        socket,
      };
    const mount = { path: FOLDER_IN_CONTAINERS, source: socket.folder };
    return {
      ...request,
      assignment: withSocket(assignment, `${FOLDER_IN_CONTAINERS}/${socket.name}`),
      artifacts: [...artifacts, mount],
    };
  }

  /** A command in a container inherits the variable from the container. */
  variablesOf({ id, spec }: Assignment): Readonly<Record<string, string>> {
    const path = this.#paths.get(id);
    return path === undefined || spec.runtime === 'container' ? {} : { TENDRIL_SOCKET: path };
  }

  release(id: string): void {
    this.#paths.delete(id);
    this.#support.sockets.remove(id);
  }

  close(): void {
    this.#support.sockets.close();
  }

  #isWanted(spec: Partial<ServiceSpec>): boolean {
    return (spec.objects ?? []).length > 0 || this.#routesFor(spec).length > 0;
  }

  #routesFor(spec: Partial<ServiceSpec>): readonly SocketRoutes[] {
    return (this.#support.routes ?? []).filter((one) => one.isWantedBy(spec));
  }

  /** A program that has not asked for a socket also runs on a node with none. */
  async #openIfPossible(id: string, spec: Partial<ServiceSpec>): Promise<InstanceSocket | null> {
    const { objects: uses = [] } = spec;
    try {
      const socket = await this.#open(id, uses);
      this.#paths.set(id, `${socket.folder}/${socket.name}`);
      return socket;
    } catch (error) {
      const isUnable = error instanceof CodedError && error.code === 'node_unsuitable';
      const isEssential = uses.length > 0 || this.#routesFor(spec).some((one) => one.isEssential);
      if (isUnable && !isEssential) return null;
      throw error;
    }
  }

  #open(id: string, uses: readonly ObjectUse[]): Promise<InstanceSocket> {
    const { openServer, owner, sockets } = this.#support;
    const patterns = uses.map(({ keys }) => keys);
    const access = JSON.stringify([owner, namespaceOfId(id), levelOf(id), patterns]);
    return sockets.open(id, (connection) => {
      this.#server ??= openServer(this.#contents);
      this.#server.then(
        (server) => server.serve({ id, access }, connection),
        () => connection.destroy(),
      );
    });
  }
}

function withSocket(assignment: Assignment, path: string): Assignment {
  const { spec } = assignment;
  const env = { ...spec.env, TENDRIL_SOCKET: path };
  return { ...assignment, spec: { ...spec, env } };
}
