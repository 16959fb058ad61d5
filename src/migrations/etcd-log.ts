/** Reads a log in etcd, and replaces it with a snapshot, before its only replica starts. */
import { CodedError } from '../core/model/errors.ts';
import { encodeCommand } from '../core/orchestrator/state/commands.ts';
import type { LogListener } from '../ports/log.ts';
import { createEtcdLog, type EtcdComponents } from '../server/replica/etcd-group.ts';
import { logName, readAccess } from '../server/replica/log.ts';
import type { LogContent } from '../server/replica/restore-state.ts';
import type { LogSettings } from '../server/up/log-settings.ts';

export interface EtcdSource extends EtcdComponents {
  readonly id: string;
  readonly name: string;
  readonly settings: LogSettings;
}

const DEAF: LogListener = { restored() {}, committed() {}, ready() {}, dropped() {}, failed() {} };

async function createLog(source: EtcdSource, mayLead: boolean) {
  const { id, name, settings } = source;
  const init = { id, name, access: await readAccess(settings), logName: logName(settings) };
  return createEtcdLog(source, init, () => mayLead);
}

export async function readEtcdLog(source: EtcdSource): Promise<LogContent & { index: number }> {
  const log = await createLog(source, false);
  const decoder = new TextDecoder();
  let content: { snapshot: string | null; entries: string[] } = { snapshot: null, entries: [] };
  await log.open({
    ...DEAF,
    restored(snapshot) {
      content = { snapshot: decoder.decode(snapshot), entries: [] };
    },
    committed(entries) {
      for (const { data } of entries) content.entries.push(decoder.decode(data));
    },
  });
  await log.close();
  return { ...content, index: log.index };
}

/** Can be repeated. Rejects with a CodedError unless etcd has the snapshot. */
export async function replaceEtcdLog(source: EtcdSource, snapshot: string): Promise<void> {
  const log = await createLog(source, true);
  try {
    let settle = () => {};
    const onOutcome = () => settle();
    await log.open({ ...DEAF, committed: onOutcome, dropped: onOutcome, failed: onOutcome });
    // A snapshot has to be at a later entry than the one that it replaces.
    const command = { type: 'cleanUp', steps: [] } as const;
    await new Promise<void>((resolve) => {
      settle = resolve;
      log.propose(1, Buffer.from(encodeCommand({ atMs: source.clock.nowMs(), command })));
    });
    await log.compact(Buffer.from(snapshot), log.index);
  } finally {
    await log.close();
  }
  // `compact` only warns of a failure.
  if ((await readEtcdLog(source)).snapshot !== snapshot)
    throw new CodedError('unavailable', 'etcd has not stored the converted log');
}
