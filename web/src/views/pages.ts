/**
 * The pages that are not part of the first download. They form one chunk, because many small chunks
 * compress badly. Import this file only with `await import()`.
 */

export { AuditTrailPage } from './access/audit-trail.tsx';
export { TokenList } from './access/token-list.tsx';
export { UserList } from './access/user-list.tsx';
export { AlertList } from './alerts/alert-list.tsx';
export { ApplicationList } from './applications/application-list.tsx';
export { ApplicationPage } from './applications/application-page.tsx';
export { ConfigList, SecretList } from './contents/content-lists.tsx';
export { SettingsPage } from './contents/settings-page.tsx';
export { DecisionList } from './decisions/decision-list.tsx';
export { DecisionPage } from './decisions/decision-page.tsx';
export { EventList } from './events/event-list.tsx';
export { ImageList } from './images/image-list.tsx';
export { InstancesView } from './instances/instance-list.tsx';
export { InstancePage } from './instances/instance-page.tsx';
export { TopologyList } from './micro-clouds/topology-list.tsx';
export { TopologyPage } from './micro-clouds/topology-page.tsx';
export { NodesView } from './nodes/node-list.tsx';
export { NodePage } from './nodes/node-page.tsx';
export { Overview } from './overview/overview.tsx';
export { RolloutList } from './rollouts/rollout-list.tsx';
export { RolloutPage } from './rollouts/rollout-page.tsx';
export { SearchDialog } from './search/search-dialog.tsx';
export { ServiceList } from './services/service-list.tsx';
export { ServicePage } from './services/service-page.tsx';
export { SitePage } from './sites/site-page.tsx';
export { RunPage } from './tasks/run-page.tsx';
export { TaskList, TaskPage } from './tasks/task-list.tsx';
export { TraceList, TracePage } from './traces/traces.tsx';
export { DataPage } from './volumes/data-page.tsx';
export { ReplacePage } from './volumes/replace-page.tsx';
export { VolumeList } from './volumes/volumes.tsx';
