/** The fields that formed clusters add to messages (ADR 0048). */
import * as z from 'zod/mini';
import type { MessageFeature } from '../../../core/model/messages/feature-fields.ts';
import { type FormationReport, formationReportSchema, formationSchema } from './formation.ts';
import { gossipAddressSchema, gossipSettingsSchema } from './gossip.ts';

const observed = {
  /** Sent by a cluster that was formed from free nodes: in its hello, and when it changes. */
  formation: z.optional(formationReportSchema),
  /** Sent by a member of a formed cluster: the address at which other members reach it over UDP. */
  gossipAddress: z.optional(gossipAddressSchema),
};

export const microCloudFields = {
  hello: observed,
  report: { formation: observed.formation },
  desired: {
    /**
     * The cluster to which a free node belongs, or what the receiving cluster consists of. Sent in
     * each session, and when it changes.
     */
    formation: z.optional(formationSchema),
    /** Sent to members of a formed cluster, when it changes. */
    gossip: z.optional(gossipSettingsSchema),
  },
  observed,
};

export interface ReportedFormation {
  /** The report of a formed cluster. The object keeps its identity until the report changes. */
  readonly formation?: FormationReport | undefined;
}

export const microCloudMessages: MessageFeature = {
  createReporter() {
    let sent: FormationReport | undefined;
    const takeChanges = ({ formation }: ReportedFormation) => {
      if (formation === sent) return null;
      sent = formation;
      return formation ? { formation } : null;
    };
    return { hello: (status) => takeChanges(status) ?? {}, takeChanges };
  },
  keys: {
    areNeeded: ({ gossip }) => gossip !== undefined,
    add: ({ gossip }, source, seal) =>
      gossip ? { gossip: { ...gossip, sealedKey: seal(source.gossipKey(gossip.keyNumber)) } } : {},
  },
};
