/** A node's condition with its remedy, for the pages of a site and of a node. */
import { ruleOf } from '../../../../src/core/model/conditions.ts';
import type { NodeCondition } from '../../../../src/core/model/messages/summary.ts';
import { Notice } from '../../components/states.tsx';
import { CONDITION_HEALTH } from '../../state/health.ts';

interface ConditionNoticeProps {
  readonly condition: NodeCondition;
  readonly namesNode?: boolean;
}

export function ConditionNotice({ condition, namesNode }: ConditionNoticeProps) {
  const { advice, label, severity } = ruleOf(condition);
  const title = `${namesNode ? `Node ${condition.node}` : 'This node'} reports: ${label}`;
  return (
    <Notice health={CONDITION_HEALTH[severity]} title={title}>
      <p>{condition.detail}</p>
      {advice.split('`').map((part, at) => (at % 2 === 1 ? <code key={part}>{part}</code> : part))}
    </Notice>
  );
}
