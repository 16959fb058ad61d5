/** An alert that is firing, as `GET /v1/active-alerts` lists it. */
import * as z from 'zod/mini';

export const ALERT_TYPES = [
  'ServiceDown', // down or crash-looping
  'UpdateFailed', // rolled back, halted, or kept from a site that lacks a value
  'UpdateUnconfirmed', // a site has gone silent during its switch
  'TaskFailed',
  'SiteOffline',
  'NodeOffline',
  'NodeFault', // a condition that keeps instances from running
  'NodeWarning',
  'SiteTraffic', // the link has used most of its monthly budget
  'NodeTraffic',
  'DataUnprotected', // for a cause that does not pass by itself
  'DataEmptied',
  'BackupOverdue',
  'BackupVerifyFailed',
  'OrchestratorBackupFailed',
  'GitSyncFailed',
  'CertificateFailed', // not issued, or not renewed in time
  'SiteUnmirrored', // its pair would not survive the active box
  'SiteContested',
  'SiteCloned',
  'NodeCloned',
  'SiteMoved',
  'NodeMoved',
  'Declared', // the condition of an Alert resource
] as const;
export type AlertType = (typeof ALERT_TYPES)[number];

export const activeAlertSchema = z.strictObject({
  /** Stays the same while the alert fires, such as `ServiceDown:pos`. */
  id: z.string(),
  type: z.enum(ALERT_TYPES),
  severity: z.enum(['critical', 'warning']),
  /** The kind of the subject. */
  kind: z.enum(['service', 'application', 'task', 'site', 'node', 'orchestrator', 'alert']),
  /** The subject's full name, such as `pos.shop`, or its path, such as `south/ulm`. */
  name: z.string(),
  /** Where the subject was declared: `here`, at the sites `below`, or `above` this orchestrator. */
  declaredAt: z.enum(['here', 'below', 'above']),
  /** The namespace of a service, an application or a task. Null for other kinds. */
  namespace: z.nullable(z.string()),
  /** The paths of the affected sites. Empty if only this orchestrator's own nodes are affected. */
  sites: z.array(z.string()),
  /** One line for people, such as `service pos is down at ulm, jena`. */
  summary: z.string(),
  /** The cause at the first affected place. May be empty. */
  reason: z.string(),
  /** When the problem began. */
  sinceMs: z.number(),
});
export type ActiveAlert = z.output<typeof activeAlertSchema>;
