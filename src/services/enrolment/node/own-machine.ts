/** The child's side of ADR 0015: describes its machine, and stays away while it is refused. */
import { randomBytes } from 'node:crypto';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { MACHINE_HEADER } from '../../../core/model/messages/membership.ts';
import { PAIR_VARIABLE } from '../../../core/model/sites/pair-variable.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { Profile } from '../../../server/up/profile.ts';
import { readBuiltInHardware } from './hardware.ts';

/** The same for all memberships of this process, which a change of role opens again. */
const run = randomBytes(8).toString('hex');

export type OwnMachine = Pick<Profile, 'uid' | 'serialFrom'>;

export async function readMachineHeaders({
  serialFrom,
  uid,
}: OwnMachine): Promise<Record<string, string>> {
  const hardware = await readBuiltInHardware(serialFrom);
  const pair = parseJson(process.env[PAIR_VARIABLE] ?? '') ?? undefined;
  return { [MACHINE_HEADER]: JSON.stringify({ uid, run, ...hardware, pair }) };
}

/** Whether the uplink has closed because another machine has the session of this identity. */
export function isRefusedAsCopy(reason: string): boolean {
  return reason.includes('(identity_in_use)');
}

/**
 * The parent tells copies apart only by their uplinks. A refused copy therefore makes no other
 * requests, or its snapshots would displace the backups of the real machine.
 */
export class CopyGuard {
  #isRefused = false;

  /** Throws `unavailable`, which callers treat like any outage of the parent. */
  check(): void {
    if (this.#isRefused)
      throw new CodedError('unavailable', 'another machine is using the identity of this one');
  }

  watch(uplink: Uplink): Uplink {
    return {
      open: (listener) =>
        uplink.open({
          opened: () => {
            this.#isRefused = false;
            listener.opened();
          },
          received: (message) => listener.received(message),
          closed: (reason, silentMs) => {
            if (isRefusedAsCopy(reason)) this.#isRefused = true;
            // An expired certificate has to be renewed, or the machine could never be approved.
            else if (reason.includes('(certificate_refused)')) this.#isRefused = false;
            listener.closed(reason, silentMs);
          },
        }),
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => {
        this.#isRefused = false; // a follower would never learn of an approval
        return uplink.close();
      },
    };
  }
}
