/** Recognises a wait for data by its reason, which is all that passes through every level. */

export const VOLUME_MISSING = 'A volume is missing';

/** Whether a person has to restore, adopt or give up data before the instance can start. */
export function awaitsData(reason: string): boolean {
  return reason.includes(VOLUME_MISSING) || reason.includes('volume accept-loss');
}

const VOLUME = '([a-z0-9.-]+/[a-z0-9-]+)';
const ACCEPT_LOSS = new RegExp(`\\(tendril volume accept-loss ${VOLUME}\\)`);
const ADOPT = new RegExp(`\\(tendril volume adopt ${VOLUME} ${VOLUME}\\)`);

/** The decisions that a reason offers. Volumes have their names from where they were declared. */
export interface DataOffer {
  /** The data that the instance could start without. */
  readonly volume: string;
  /** The new volume that could adopt that data instead. */
  readonly adopter: string | undefined;
}

export function readDataOffer(reason: string): DataOffer | undefined {
  const volume = ACCEPT_LOSS.exec(reason)?.[1];
  return volume === undefined ? undefined : { volume, adopter: ADOPT.exec(reason)?.[2] };
}
