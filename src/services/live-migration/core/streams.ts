/** The streams that the source of a live migration opens in its session with the target. */

export const PURPOSE = 'tendril-purpose';

export type StreamPurpose =
  | 'offer' // the target accepts if the machines are compatible, and keeps the stream open
  | 'disk' // NBD
  | 'memory' // the migration protocol of QEMU
  | 'confirm' // the target accepts when it has the whole machine
  | 'resume'; // the target accepts when the guest runs

/** Of `offer`: the `MachineFacts` of the source, as URL-encoded JSON. */
export const FACTS = 'tendril-facts';
/** Of `resume`: the pause so far. Of its answer: the whole pause. */
export const PAUSE_MS = 'tendril-pause-ms';
