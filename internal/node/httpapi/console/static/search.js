// The form in which a listing's prefix is typed.

import {escape, unescape} from './bytes.js';
import {button, data, h, verbatim} from './dom.js';
import {outsidePrefixes, permits, session} from './session.js';
import {recall, remember} from './storage.js';

// setSearch sets the text with which the form of a topic starts, also after a reload.
export const setSearch = (topic, text) => remember(`search ${topic}`, text);

// searchForm calls search with the bytes of the prefix, or refuse with the reason why there are none.
// It searches once at the start. prefixes are those that a restricted user may list.
export function searchForm({topic, label, prefixes = session.prefixes, search, refuse, actions = []}) {
  const input = h('input', {id: 'search', type: 'text', class: 'data', placeholder: label, 'aria-label': label, ...verbatim});
  input.value = recall(`search ${topic}`) ?? (prefixes.length > 0 ? escape(prefixes[0]) : '');

  function submit(event) {
    event?.preventDefault();
    let prefix;
    try {
      prefix = unescape(input.value);
    } catch (error) {
      return refuse(error.message);
    }
    if (!permits(prefix, prefixes)) return refuse(outsidePrefixes(prefixes));
    setSearch(topic, input.value);
    search(prefix);
  }

  const choose = prefix => () => {
    input.value = escape(prefix);
    submit();
  };
  const choices = prefixes.filter(prefix => prefix.length > 0).map(prefix => button(data(escape(prefix)), choose(prefix), {class: 'chip'}));
  queueMicrotask(submit);
  return h('form', {role: 'search', submit},
    h('div', {class: 'toolbar'}, input, h('button', {}, 'Search'), actions),
    choices.length > 0 && h('div', {class: 'toolbar muted'}, 'Your prefixes:', choices));
}
