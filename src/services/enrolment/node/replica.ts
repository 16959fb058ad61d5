/** Responds to the polls of waiting machines, and notices when a site has to enrol again. */
import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { hashSecret } from '../../../adapters/tls/token-secret.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { authenticateMachine } from '../../../drivers/orchestrator/join-request.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { parseListen, portUrl } from '../../../server/up/listen.ts';
import { observeRefusals } from '../../../server/up/up-refusal.ts';
import { createEnrolmentApi } from '../api/routes.ts';
import { decideEnrolment } from '../core/decide.ts';
import type { EnrolRequest } from '../core/schema.ts';
import { listDisarmed, listExpectedSites, listUnapproved } from '../core/state.ts';
import { WaitingList } from '../core/waiting-list.ts';

export const enrolmentOnReplica: ReplicaFeature = {
  create({ clock, core, driver, identity, logger }, { onRefusalChanged, profile }) {
    const waiting = new WaitingList((id) => core.state.tokens.has(id));
    // One at a time, or simultaneous rivals would each write (enrolment/waiting-writes-nothing).
    const claims = new SerialQueue();

    async function enrol(request: EnrolRequest, address: string) {
      const { facts, formerName, nowMs, problem, secret, token } = request;
      const { id: tokenId, role } = authenticateMachine(core, token, {
        address,
        atMs: clock.nowMs(),
      });
      if (role !== 'enrol')
        throw new CodedError('wrong_role', '--enrol needs a token with the role enrol');
      const { serial } = facts;
      const machine = hashSecret(secret);
      const poll = { machine, serial, tokenId, formerName, nowMs };
      const decide = () => decideEnrolment(core.state, poll, clock.nowMs());
      let reason = problem ?? '';
      if (serial !== undefined && 'site' in decide())
        await claims.run(async () => {
          if (!('site' in decide())) return;
          const by = { token: tokenId, users: [] };
          const outcome = await driver.submit({
            type: 'claimSerial',
            machine,
            serial,
            tokenId,
            by,
          });
          if (!outcome.ok) reason = new CodedError(outcome.error.code, outcome.error.what).message;
        });
      const decision = decide();
      if (decision.do === 'wait') reason = decision.reason;
      const listed = { id: machine, ...facts, address, tokenId, sinceMs: clock.nowMs(), reason };
      const isLogged = decision.do === 'wait' ? decision.isFirstRival : decision.do === 'join';
      if (decision.do === 'join' && reason === '') waiting.remove(machine);
      else waiting.add(listed, clock.elapsedMs(), isLogged);
      return decision.do === 'join' ? decision.approval : null;
    }

    return {
      wrapUplink: (uplink) =>
        onRefusalChanged
          ? observeRefusals({ clock, logger }, uplink, onRefusalChanged).uplink
          : uplink,
      api: createEnrolmentApi({
        enrol,
        list() {
          const { items, overflowingTokens } = waiting.view(clock.elapsedMs());
          const [tokens, sites] = [listDisarmed(core.state), listExpectedSites(core.state)];
          return {
            items: [...listUnapproved(core.state), ...items],
            overflowingTokens,
            ...(tokens.length > 0 && sites.length > 0 && { disarmed: { tokens, sites } }),
          };
        },
        tokenOf: (machine) => waiting.tokenOf(machine),
        self: () => ({
          url: portUrl(profile, parseListen(profile.listen).port),
          caFingerprint: certificateFingerprint(identity.caPem),
        }),
      }),
    };
  },
};
