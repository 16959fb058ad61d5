/** Recognises a wait for data by its reason, which is all that passes through every level. */

export const VOLUME_MISSING = 'A volume is missing';

/** Whether a person has to restore, adopt or give up data before the instance can start. */
export function awaitsData(reason: string): boolean {
  return reason.includes(VOLUME_MISSING) || reason.includes('volume accept-loss');
}
