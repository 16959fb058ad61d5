/** The streams that the source of a live migration opens in its session with the target. */

export const PURPOSE = 'tendril-purpose';

export type StreamPurpose =
  | 'offer' // the target accepts if the machines are compatible, and keeps the stream open
  | 'disk' // NBD
  | 'memory' // the migration protocol of QEMU
  | 'confirm' // the target accepts when it has the whole machine
  | 'resume'; // the target accepts when the guest runs

/** A header of `offer` with the source's `MachineFacts` as URL-encoded JSON. */
export const FACTS = 'tendril-facts';
/** A header with the pause so far in a `resume` request, and the total pause in its response. */
export const PAUSE_MS = 'tendril-pause-ms';
