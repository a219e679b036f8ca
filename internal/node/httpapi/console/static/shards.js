// The shards of the cluster, and the move between them.

import {showName} from './bytes.js';
import {badge, h, notice, update} from './dom.js';
import * as format from './format.js';
import {Table} from './table.js';

const slotCount = 16384;

const reported = (title, cell) => ({title, class: 'number', cell: shard => shard.available && shard.leader ? cell(shard) : '–'});

// An available shard has no leader in the response if that leader did not answer in time.
const healthOf = shard => !shard.available ? badge('error', 'unavailable')
  : shard.leader ? badge('good', 'available')
  : badge('warning', 'no answer');

function describeMove({source = 0, target = 0, slots, copiedBytes = 0, totalBytes = 0}) {
  const done = Math.min(1, Number(copiedBytes) / Math.max(1, Number(totalBytes)));
  return h('p', {}, h('progress', {value: String(done), 'aria-label': 'Progress of the move'}),
    ` Moving ${format.plural(slots, 'slot')} from shard ${source} to shard ${target}: ${format.percent(done)} of ${format.size(totalBytes)}.`);
}

// Shards is hidden in a cluster without shards.
export class Shards {
  #table = new Table('Shards', [
    {title: 'Shard', cell: shard => format.integer(shard.id)},
    {title: 'Health', cell: healthOf},
    {title: 'State', cell: shard => shard.state},
    {title: 'Slots', class: 'number', cell: shard => format.integer(shard.slots)},
    {title: 'Share of slots', class: 'number', cell: shard => format.percent((shard.slots ?? 0) / slotCount)},
    reported('Items', shard => format.integer(shard.items)),
    reported('Size', shard => format.size(shard.bytes)),
  ], shard => shard.id ?? 0);
  #balance = h('div', {});
  element = h('div', {class: 'stack', hidden: true}, this.#table.element, this.#balance);

  // show displays a GetClusterResponse.
  show({shards = [], moving, move, moveProblem}) {
    this.element.hidden = shards.length === 0;
    this.#table.show(shards);
    const unavailable = shards.find(shard => !shard.available); // the banner has the warning
    const joining = shards.some(shard => shard.state === 'joining'); // the wait is normal
    update(this.#balance, move ? describeMove(move)
      : moveProblem && unavailable ? h('p', {class: 'muted'}, `No slots can move while shard ${unavailable.id ?? 0} is unavailable.`)
      : moveProblem && joining ? h('p', {class: 'muted'}, `Slots cannot move yet: ${showName(moveProblem)}.`)
      : moveProblem ? notice('warning', `Slots cannot move: ${showName(moveProblem)}.`)
      : h('p', {class: 'muted'}, moving ? 'Waiting for the next move.' : 'No slots are moving.'));
  }
}
