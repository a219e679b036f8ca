// The badge and the banner above every view: the state of the connection, and the server's health.

import {Reason} from './api.js';
import {showName} from './bytes.js';
import {byId, data, h, notice, update} from './dom.js';
import {dateTime, node, plural} from './format.js';
import {isHeld, setOutage} from './poll.js';
import {survey} from './samples.js';
import {can, isThisNode, serverTime, session} from './session.js';

// The conditions that explain why calls fail, with their labels.
const outages = {no_leader: 'No leader', shard_unavailable: 'Shard unavailable'};

// Further conditions are folded, so that they do not push the view off the screen.
const maxUnfolded = 3;

const first = h('div', {class: 'stack'}), rest = h('div', {class: 'stack'}), count = h('summary', {});
const more = h('details', {hidden: true}, count, rest);
byId('banner').append(first, more);

const kindOf = condition => condition.severity === 'critical' ? 'error' : 'warning';

function describe(condition) {
  const {name, where, summary, advice} = condition, place = where && `${where[0].toUpperCase()}${where.slice(1)}: `;
  return notice(kindOf(condition), h('span', {'data-condition': name}, h('b', {}, place, summary), ' ', advice));
}

// otherNodes lists the nodes that were last reported, with a link to each console that is known.
function otherNodes() {
  const nodes = survey?.nodes.filter(n => !isThisNode(n)) ?? [];
  const place = ({consoleUrl = '', address}) => /^https?:/.test(consoleUrl) ? h('a', {href: consoleUrl + location.hash}, data(consoleUrl))
    : [data(showName(address)), ' (cluster port)'];
  return nodes.length > 0 && h('div', {id: 'other-nodes'}, 'The cluster may still work. Try the console of another node:',
    h('ul', {}, nodes.map(n => h('li', {}, `${node(n.id, n.shard)}: `, place(n)))));
}

let lostAt = null; // when the connection was lost, or null

// showHealth takes the Failure of the latest heartbeat or null, and the conditions, critical ones first.
export function showHealth(failure, conditions) {
  const lost = failure?.reason === Reason.disconnected || failure?.reason === Reason.timedOut;
  lostAt = lost ? lostAt ?? serverTime() : null;
  byId('view').classList.toggle('stale', lost);
  const outage = conditions.filter(c => c.severity === 'critical').map(c => outages[c.name]).find(Boolean);
  setOutage(Boolean(outage || failure));
  const [kind, label, text] = isHeld('paused') ? ['', 'Paused']
    : outage ? ['error', outage]
    : lost ? ['error', 'Disconnected', h('div', {},
      `The server has not been reachable since ${dateTime(lostAt)}. Anything shown below is older. The console keeps trying.`, otherNodes())]
    : failure ? ['error', 'Unavailable', failure.message]
    : conditions.length > 0 ? [kindOf(conditions[0]), plural(conditions.length, 'problem')]
    : session && can('read') ? ['good', 'Live']
    : ['', 'Connected']; // the server does not tell this user its health
  byId('state').className = `badge ${kind}`;
  update(byId('state'), label);

  const notices = [text && notice(kind, text), ...conditions.map(describe)].filter(Boolean), folded = notices.splice(maxUnfolded);
  byId('banner').hidden = notices.length === 0;
  more.hidden = folded.length === 0;
  update(first, notices);
  update(rest, folded);
  update(count, folded.length > 0 && plural(folded.length, 'more problem'));
}
