/**
 * How a feature adds fields to messages (ADR 0002). `src/features/messages.ts` lists the features.
 * The kernel validates their fields and passes them on, but reads none of them.
 */
import type * as z from 'zod/mini';
import {
  FEATURE_FIELDS,
  type FeatureStatus,
  MESSAGE_FEATURES,
} from '../../../features/messages.ts';
import type { GossipKeySource } from '../spec/secrets.ts';
import type { ServiceSpec } from '../spec/service.ts';

type Schemas = typeof FEATURE_FIELDS;

/** The fields that all features together add to one kind of message. */
export type FeatureFields<Message extends keyof Schemas> = {
  readonly [Field in keyof Schemas[Message]]?: z.output<Schemas[Message][Field]>;
};

type DesiredFields = FeatureFields<'desired'>;

export interface MessageFeature {
  /**
   * Creates the reporter for this feature's status. Called once for each session of a child with
   * its parent.
   */
  createReporter(): FieldReporter;
  /** Whether the message has orders for this feature. Such a message changes nothing else. */
  hasOrders?(message: DesiredFields): boolean;
  /** Returns the fields whose JSON differs from their parsed form, or null if there are none. */
  encode?(message: DesiredFields): object | null;
  /**
   * Gives access to the service specs in the feature's fields, so that each orchestrator on the way
   * can reseal their secrets.
   */
  readonly specs?: {
    of(message: DesiredFields): readonly ServiceSpec[];
    /** Returns the fields that have specs, with each spec converted. */
    map(message: DesiredFields, convert: <S extends ServiceSpec>(spec: S) => S): DesiredFields;
  };
  /**
   * Adds cryptographic keys to a message when it is sent, because the core has no access to them.
   */
  readonly keys?: {
    areNeeded(message: DesiredFields): boolean;
    /**
     * Returns the fields that need keys, with the keys filled in. `seal` encrypts a string for the
     * child.
     */
    add(
      message: DesiredFields,
      source: GossipKeySource,
      seal: (key: string) => string,
    ): DesiredFields;
  };
}

/** Remembers what a child has sent of one feature's status in the current session. */
export interface FieldReporter {
  hello(status: FeatureStatus): FeatureFields<'hello'>;
  /**
   * Returns the changes that fit into one report and marks them as sent, or null if there are none.
   * A change is reported at once, without waiting for a heartbeat.
   */
  takeChanges(status: FeatureStatus): FeatureFields<'report'> | null;
}

export function hasFeatureOrders(message: DesiredFields): boolean {
  return MESSAGE_FEATURES.some((feature) => feature.hasOrders?.(message));
}

type ObservedFields = FeatureFields<'observed'>;

const OBSERVED = Object.keys(FEATURE_FIELDS.observed) as (keyof ObservedFields)[];

/** The fields of a child's message that its parent keeps, or null if it has none of them. */
export function observedFieldsOf(message: ObservedFields): ObservedFields | null {
  let fields: ObservedFields | null = null;
  for (const name of OBSERVED)
    if (message[name] !== undefined)
      fields = Object.assign(fields ?? {}, { [name]: message[name] });
  return fields;
}
