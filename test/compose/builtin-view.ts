/** Reads the containers of a node without an engine from its data directory. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOG_FILE } from '../../src/adapters/shared/supervisor/logs/log-file.ts';
import { readRecord } from '../../src/adapters/shared/supervisor/record.ts';
import { serviceOfId } from '../../src/core/base/ids.ts';
import { type ContainerObserver, latestRunOf } from './container-view.ts';
import type { CaseResult } from './run-cases.ts';

/** `directory` has a folder for each instance. */
export function observeBuiltin(directory: string): ContainerObserver {
  return {
    list: async () =>
      (existsSync(directory) ? readdirSync(directory) : []).map((Id) => ({
        Id,
        Labels: { 'tendril.service': serviceOfId(Id) },
      })),
    async observe(id) {
      const record = readRecord(join(directory, id));
      if (typeof record === 'string')
        return { runId: id, view: { state: 'created', output: [], engine: {} } };
      const state = record.exit ? `exited with ${record.exit.exitCode}` : 'running';
      const output = latestRunOf(readFileSync(join(directory, id, LOG_FILE), 'utf8'));
      return { runId: `${id} ${record.startTicks}`, view: { state, output, engine: {} } };
    },
  };
}

/** Omits what only `docker inspect` shows. */
export function withoutEngineFields(result: CaseResult): CaseResult {
  return JSON.parse(JSON.stringify(result, (key, value) => (key === 'engine' ? {} : value)));
}
