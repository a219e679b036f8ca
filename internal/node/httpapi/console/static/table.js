// A table that is updated in place, and the buttons that page through one and refresh it.

import {button, h, setEnabled, update} from './dom.js';
import {dateTime} from './format.js';

export class Table {
  #rows = new Map(); // elements, by the ID of their row
  #body = h('tbody', {keydown: event => this.#move(event)});
  #empty = h('p', {class: 'empty'}, 'Loading…');

  // Each column has a title, a function cell from a row to its content, and optionally a class.
  // id returns what identifies a row across updates.
  constructor(label, columns, id) {
    Object.assign(this, {columns, id});
    const head = h('thead', {}, h('tr', {}, columns.map(c => h('th', {scope: 'col', class: c.class}, c.title))));
    this.element = h('div', {class: 'card table', role: 'region', 'aria-label': label}, h('table', {'aria-label': label}, head, this.#body), this.#empty);
  }

  // show displays rows, or the text empty if there are none.
  show(rows, empty) {
    const focused = this.#body.contains(document.activeElement) ? document.activeElement : null;
    const old = this.#rows;
    this.#rows = new Map(rows.map(row => [this.id(row), old.get(this.id(row)) ?? this.#newRow()]));
    for (const [id, tr] of old) if (!this.#rows.has(id)) tr.remove();
    let next = this.#body.firstChild;
    for (const row of rows) {
      const tr = this.#rows.get(this.id(row));
      this.columns.forEach((column, i) => update(tr.children[i], column.cell(row)));
      if (tr === next) next = tr.nextSibling;
      else this.#body.insertBefore(tr, next);
    }
    update(this.#empty, empty);
    this.#empty.hidden = rows.length > 0;
    if (focused?.isConnected) focused.focus({preventScroll: true});
    else if (focused && !this.focus()) {
      this.element.tabIndex = -1;
      this.element.focus();
    }
  }

  // focus moves the focus to the first button, and reports whether there is one.
  focus() {
    const first = this.#body.querySelector('button');
    first?.focus();
    return first !== null;
  }

  #newRow() {
    return h('tr', {}, this.columns.map((c, i) => i === 0 ? h('th', {scope: 'row', class: c.class}) : h('td', {class: c.class})));
  }

  // move goes to the first button of another row.
  #move(event) {
    const rows = [...this.#body.rows].filter(tr => tr.querySelector('button')), at = rows.indexOf(event.target.closest('tr'));
    const to = {ArrowUp: at - 1, ArrowDown: at + 1, Home: 0, End: rows.length - 1}[event.key];
    if (!rows[to]) return;
    event.preventDefault();
    rows[to].querySelector('button').focus();
  }
}

export class Pager {
  #tokens = ['']; // of the pages up to the current one
  #next = '';
  #number = h('span', {class: 'muted'});

  // turned is called when token has changed.
  constructor(turned) {
    const turn = change => () => {
      change();
      this.setNext('');
      turned();
    };
    this.previous = button('Previous', turn(() => this.#tokens.pop()));
    this.next = button('Next', turn(() => this.#tokens.push(this.#next)));
    this.element = h('div', {class: 'pager', role: 'group', 'aria-label': 'Pages', hidden: true}, this.#number, this.previous, this.next);
  }

  get token() { return this.#tokens.at(-1); }

  reset() {
    this.#tokens = [''];
    this.setNext('');
  }

  setNext(token = '') {
    this.#next = token;
    update(this.#number, `Page ${this.#tokens.length}`);
    setEnabled(this.previous, this.#tokens.length > 1);
    setEnabled(this.next, token !== '');
    this.element.hidden = this.#tokens.length === 1 && token === '' && !this.element.contains(document.activeElement);
  }
}

// A Refresher belongs to a table that is too costly to poll. It says when the rows were read, and reads them again.
export class Refresher {
  #time = h('span', {class: 'muted as-of'});

  constructor(refresh) {
    this.element = h('span', {class: 'toolbar'}, this.#time, button('Refresh', refresh, {class: 'refresh'}));
  }

  // show takes the time at which the reading began, or null if there are no rows from the server.
  show(time) { update(this.#time, time && `As of ${dateTime(time)}`); }
}
