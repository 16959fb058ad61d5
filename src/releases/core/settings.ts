/** Names the changes of values and secrets for the history. */
import { listNames } from '../../core/base/list-names.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { findHistory, HistoryTable, type PendingSetting, type Revision } from './history.ts';
import { releaseLimits } from './limits.ts';

/** What one log entry has changed about settings. */
export class ChangedSettings {
  /** The sites at which each history is affected, by its subject. */
  readonly affected = new Map<string, Set<string>>();
  settings: readonly PendingSetting[] = [];
}

/** Records a change. Per-site projects keep it until they have been converted with it. */
export function noteSetting(
  state: OrchestratorState,
  setting: PendingSetting,
  { isValue }: { readonly isValue: boolean },
  changes: Changes,
): void {
  changes.part(ChangedSettings).settings = [setting];
  for (const history of isValue ? state.part(HistoryTable).bySubject.values() : [])
    if (history.entries.at(-1)?.project)
      history.pendingSettings = [...(history.pendingSettings ?? []), setting].slice(
        -releaseLimits.otherChanges,
      );
}

/** Attributes this log entry to the changes that the conversion of these sites has taken up. */
export function takePendingSettings(
  state: OrchestratorState,
  subject: string,
  converted: Readonly<Record<string, string>>,
  changes: Changes,
): void {
  const history = findHistory(state, subject);
  if (!history?.pendingSettings) return;
  const isTaken = ({ site }: PendingSetting) => !site || Object.hasOwn(converted, site);
  changes.part(ChangedSettings).settings = history.pendingSettings.filter(isTaken);
  history.pendingSettings = history.pendingSettings.filter((one) => !isTaken(one));
}

const SETTING_KINDS = /^(Config|Secret|Artifact)\//;

/** The setting with which this log entry has changed the subject, or undefined if there is none. */
export function describeSetting(
  subject: string,
  { hasNewProgram }: { readonly hasNewProgram: boolean },
  changes: Changes,
): Pick<Revision, 'author' | 'setting'> | undefined {
  const { affected, settings } = changes.part(ChangedSettings);
  const sites = affected.get(subject);
  if (!sites && !hasNewProgram) return undefined;
  const own = settings.filter(({ site }) => !site || !sites || sites.has(site.split('/')[0] ?? ''));
  const resources = [...changes.changedResources].filter((id) => SETTING_KINDS.test(id));
  const names =
    own.length > 0 ? own.map(({ setting }) => setting) : resources.map((id) => id.toLowerCase());
  return {
    setting: listNames([...new Set(names)]) || 'the values or secrets of a site',
    author: changes.actor ?? own.at(-1)?.author,
  };
}
