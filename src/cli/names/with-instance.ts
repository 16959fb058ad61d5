/** Runs a command for an instance, at the orchestrator that knows the instance by that name. */
import { CodedError } from '../../core/model/errors.ts';
import type { ApiTransport } from '../api/transport.ts';

const INSTANCE = /^(?:inst(?:ances?)?\/)?((?:[a-z0-9-]+\/)*)([a-z0-9_-]+-\d+(?:\.\d+)*)$/;

/** `use` is called again if it finds nothing, so the usual name costs no further request. */
export async function withInstance<T>(
  transport: ApiTransport,
  written: string,
  use: (transport: ApiTransport, name: string) => Promise<T>,
): Promise<T> {
  const [, path = '', name] = INSTANCE.exec(written) ?? [];
  if (name === undefined) return use(transport, written);
  const useElsewhere = async (otherwise: () => Promise<T>) => {
    const { findInstancePlace } = await import('./resolve-names.ts'); // it loads all schemas
    const place = await findInstancePlace(transport, path.split('/').slice(0, -1), name);
    if (place === null) return otherwise();
    const there = transport.toCluster(place.cluster);
    return use(there, `instance/${place.name}`).finally(() => there.close());
  };
  if (path !== '') return useElsewhere(() => use(transport, written));
  return use(transport, written).catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
    return useElsewhere(() => Promise.reject(error));
  });
}
