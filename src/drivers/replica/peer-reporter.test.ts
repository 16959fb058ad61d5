import { expect, it } from 'vitest';
import { PeerReporter } from './peer-reporter.ts';
import { ReplicaLeadership } from './replica-leadership.ts';

const REPORT = Uint8Array.of(1);

function setUp() {
  const leadership = new ReplicaLeadership({
    id: 'a',
    membership: [],
    leadership: 'on-demand',
    quietMs: 1_000,
    electionTimeoutMinMs: 150,
    electionTimeoutMaxMs: 1_000,
  });
  const reports: string[] = [];
  const sent: string[] = [];
  const reporter = new PeerReporter({
    leadership,
    send: (to, { type }) => sent.push(`${type} to ${to}`),
    attachment: () => REPORT,
    onReport: (replica) => reports.push(replica),
    nameOf: (id) => id,
  });
  /** `votedFor`: by this replica. */
  const leadershipChanged = (
    term: number,
    leader: string | null,
    votedFor: string | null,
    voters: readonly string[] = [],
  ): void => {
    leadership.update(term, leader, null, voters);
    const votes = voters.map((voter) => ({ voter, attachment: REPORT }));
    reporter.leadershipChanged(leader, votedFor, votes);
  };
  return { reporter, leadershipChanged, reports, sent, leadership };
}

it('passes reports on only once this replica leads: earlier, the children in them may be unknown here', () => {
  const { reporter, leadershipChanged, reports, leadership } = setUp();
  leadershipChanged(1, 'a', 'a', ['b']);
  reporter.receive({ voter: 'c', attachment: REPORT });
  expect(reports).toEqual([]);
  expect(leadership.delivered(1)).toBe(true);
  reporter.startedLeading();
  expect(reports).toEqual(['b', 'c']);
  reporter.receive({ voter: 'd', attachment: REPORT });
  expect(reports).toEqual(['b', 'c', 'd']);
});

it('sends a report to a new leader if its vote carried none, or an outdated one', () => {
  const { reporter, leadershipChanged, sent } = setUp();
  leadershipChanged(1, null, 'b');
  reporter.reportSentWithVote();
  leadershipChanged(1, 'b', 'b');
  expect(sent).toEqual([]);
  leadershipChanged(2, null, 'b');
  reporter.reportSentWithVote();
  reporter.reportToLeader({ whileQuiesced: false });
  leadershipChanged(2, 'b', 'b');
  expect(sent).toEqual(['report to b']);
  leadershipChanged(3, null, null);
  leadershipChanged(3, 'c', null);
  expect(sent).toEqual(['report to b', 'report to c']);
});
