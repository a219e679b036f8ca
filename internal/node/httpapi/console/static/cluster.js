// The nodes of the cluster.

import {snapshotButton, transferColumn} from './actions.js';
import {call} from './api.js';
import {showName} from './bytes.js';
import {badge, data, h, notice, placeholder, update} from './dom.js';
import * as format from './format.js';
import {refresh} from './poll.js';
import {isThisNode, needRight, session} from './session.js';
import {Shards} from './shards.js';
import {Table} from './table.js';

const roleKinds = {leader: 'good', follower: 'info', learner: '', unreachable: 'error'};

const reported = (title, cell) => ({title, class: 'number', cell: node => node.role === 'unreachable' ? '–' : cell(node)});

const nameOf = node => node.shard === undefined ? node.id : `Shard ${node.shard}${node.id ? `, node ${node.id}` : ''}`;

const stateOf = node => node.activity ? `${node.activity}, ${format.percent(node.progress ?? 0)}` : node.ready ? 'ready' : showName(node.error).replace(/^dial tcp \S+ (connect: )?/, '');

export function cluster(signal) {
  const writer = !session.node ? 'The server' : session.shard === undefined ? 'The leader' : 'The leader of each shard';
  const snapshot = !session.cache && snapshotButton(writer);
  return h('div', {class: 'stack'}, nodes(signal), snapshot && h('div', {class: 'toolbar'}, snapshot));
}

function nodes(signal) {
  if (!session.node) return placeholder('This server is a single node', 'It does not belong to a cluster. See "weensydb cluster --help" for how to form one.');
  const unavailable = needRight('read');
  if (unavailable) return unavailable;

  let status;
  const hasLeader = node => (status.shards?.find(shard => (shard.id ?? 0) === node.shard) ?? status).leader;
  const shards = new Shards();
  const table = new Table('Nodes', [
    {title: 'Node', cell: node => [h('span', {class: 'nowrap'}, nameOf(node)), isThisNode(node) && [' ', h('span', {class: 'muted nowrap'}, '(this node)')]].flat()},
    {title: 'Role', cell: node => [badge(roleKinds[node.role], node.role), node.slow && h('div', {}, badge('warning', `slow ${showName(node.slow)}`))]},
    {title: 'Address', cell: node => data(showName(node.address))},
    {title: 'State', class: 'prose', cell: stateOf},
    reported('Lag', node => hasLeader(node) ? format.integer(node.lag) : '–'),
    reported('Term', node => format.integer(node.term)),
    reported('Position', node => format.integer(node.position)),
    reported('Items', node => format.integer(node.items)),
    reported('Version', node => showName(node.version)),
    ...transferColumn(),
  ], node => `${nameOf(node)} ${node.address}`);
  const message = h('div', {role: 'status'}), warnings = h('div', {class: 'stack', role: 'status'}), caption = h('p', {class: 'muted'});
  const content = h('div', {class: 'stack current'}, warnings, shards.element, table.element, caption);
  refresh(signal, {message, content}, async () => {
    status = await call('StatusService/GetCluster', {}, {signal});
    const voters = status.nodes.filter(node => node.voter);
    shards.show(status);
    table.show(status.nodes);
    update(warnings, (status.notes ?? []).map(note => notice('warning', `Warning: ${note}.`)));
    update(caption, `Cluster ${status.clusterId}: ${voters.filter(node => node.ready).length} of ${format.plural(voters.length, 'voter')} ready. `,
      'Lag counts the committed log entries that a node has not applied.');
  });
  return h('div', {class: 'stack'}, message, content);
}
