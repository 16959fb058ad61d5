/** Checks the restic that the sandbox runs, which need not be the one on tendril's own PATH. */
import {
  describeRequirement,
  explainTooOld,
  findVersion,
} from '../../../core/base/programs/programs.ts';
import { withoutTitle } from '../../../core/model/errors.ts';
import type { Detection } from '../../../ports/runtime.ts';
import { runInSandbox, ToolFailure } from './data-sandbox.ts';

export async function detectRestic(signal?: AbortSignal): Promise<Detection> {
  const lacks = (what: string) => ({ available: false, detail: `backups need ${what}` });
  try {
    const command = ['sh', '-c', 'exec restic version'];
    const output = await runInSandbox({ command, name: 'restic', mounts: [], signal });
    const tooOld = explainTooOld('restic', output);
    if (tooOld) return lacks(tooOld);
    return { available: true, detail: `restic ${findVersion(output) ?? 'of an unknown version'}` };
  } catch (error) {
    if (!(error instanceof ToolFailure)) throw error;
    return lacks(`${describeRequirement('restic')} (${withoutTitle(error.code, error.message)})`);
  }
}
