/** The waiting machines in `tendril get`, `describe` and `status`. */
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import type { KindListing, StatusPart } from '../../../cli/feature.ts';
import { formatAge } from '../../../cli/output/age.ts';
import { formatFields, section } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { shortenMachineId, type WaitingMachine, waitingListSchema } from '../core/schema.ts';

async function readList({ transport }: ApiClient) {
  return accept(waitingListSchema, await transport.json('GET', '/v1/enrolments'));
}

/** Finds a machine by id, serial number or MAC address. Throws `conflict` if others may match. */
export async function findMachine(
  client: ApiClient,
  written: string,
): Promise<WaitingMachine | undefined> {
  const key = written.toLowerCase();
  const { items, overflowingTokens } = await readList(client);
  // Ids come first, because a machine could report another's id as its serial number.
  const byId = items.filter(({ id }) => id === key || shortenMachineId(id) === key);
  const found =
    byId.length > 0
      ? byId
      : items.filter((one) => one.serial === key || one.macAddresses.includes(key));
  if (byId.length === 0 && found.length > 0 && overflowingTokens.length > 0)
    throw new CodedError(
      'conflict',
      `the waiting list is full, so ${written} may be an impostor; check its address and use its id`,
    );
  if (found.length <= 1) return found[0];
  const ids = listNames(found.map(({ id }) => shortenMachineId(id)));
  throw new CodedError('conflict', `several machines report ${written}; choose an id from ${ids}`);
}

export const listing: KindListing<WaitingMachine> = {
  columns: [
    { head: 'ID', value: ({ id }) => shortenMachineId(id) },
    { head: 'SERIAL', value: ({ serial }) => serial ?? '' },
    { head: 'ADDRESS', value: ({ address }) => address },
    { head: 'AGE', value: ({ sinceMs }) => ({ sinceMs }) },
    { head: 'MAC', wide: true, value: ({ macAddresses }) => macAddresses.join(',') },
    { head: 'TOKEN', wide: true, value: ({ tokenId }) => tokenId },
    { head: 'REASON', isNeededBy: ({ reason }) => reason !== '', value: ({ reason }) => reason },
  ],
  name: ({ id }) => shortenMachineId(id),
  namespace: () => undefined,
  all: async (client) => (await readList(client)).items,
  async one(client, name) {
    const machine = await findMachine(client, name);
    if (!machine) throw new CodedError('not_found', `enrolment ${name}`);
    return machine;
  },
  describe: (machine, { nowMs }) =>
    formatFields([
      ['ID', shortenMachineId(machine.id)],
      ['Serial number', machine.serial ?? ''],
      ['MAC addresses', machine.macAddresses.join(', ')],
      [machine.member === undefined ? 'Host name' : 'Identity', machine.hostname],
      ['Address', machine.address],
      ['Token', machine.tokenId],
      ['Waiting for', formatAge(nowMs - machine.sinceMs)],
      ['Reason', machine.reason],
    ]),
};

export async function readStatusPart(client: ApiClient): Promise<StatusPart> {
  const list = await unlessForbidden(readList(client), null);
  if (!list || (list.items.length === 0 && !list.disarmed)) return { fields: {}, text: '' };
  const { disarmed, items, overflowingTokens } = list;
  const { program } = client.transport;
  const lines = [
    `${items.length} listed: ${program} get enrolments`,
    ...overflowingTokens.map(
      (id) => `The list is full. If the token has leaked: ${program} token revoke ${id}`,
    ),
    ...(disarmed
      ? [
          `Disarmed enrolment tokens: ${listNames(disarmed.tokens)}. With these, a box for ${listNames(disarmed.sites)} waits for:`,
          `  ${program} node approve MACHINE --name SITE`,
        ]
      : []),
  ];
  return {
    fields: { enrolments: { waiting: items.length, overflowingTokens, disarmed } },
    text: section('Machines waiting for approval', printable(`${lines.join('\n')}\n`)),
  };
}
