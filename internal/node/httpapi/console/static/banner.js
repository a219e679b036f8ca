// The badge and the banner above every view: the state of the connection, and the server's health.

import {Reason} from './api.js';
import {byId, h, notice, update} from './dom.js';
import {plural} from './format.js';
import {isHeld, setOutage} from './poll.js';
import {can, session} from './session.js';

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

// showHealth takes the Failure of the latest heartbeat or null, and the conditions, critical ones first.
export function showHealth(failure, conditions) {
  const lost = failure?.reason === Reason.disconnected || failure?.reason === Reason.timedOut;
  const outage = conditions.filter(c => c.severity === 'critical').map(c => outages[c.name]).find(Boolean);
  setOutage(Boolean(outage || failure));
  const [kind, label, text] = isHeld('paused') ? ['', 'Paused']
    : outage ? ['error', outage]
    : lost ? ['error', 'Disconnected', 'The server is not reachable. The console shows what it last received, and keeps trying.']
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
