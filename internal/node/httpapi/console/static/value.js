// A field that shows and edits a value. Until the user types, it returns the original bytes.

import {equal, notations} from './bytes.js';
import {button, h, notice, update, verbatim} from './dom.js';
import * as format from './format.js';
import {indentJSON} from './json.js';
import {session} from './session.js';

// A text area becomes slow with more than maxEditable bytes, so a larger value gets a preview.
const maxEditable = 64 << 10, previewLength = 4 << 10;

export class ValueField {
  #bytes = new Uint8Array();
  #typed = false;    // the text area is newer than #bytes
  #expanded = false; // the user has asked for all of a large value
  #notation = 'Text';
  #size = h('span', {class: 'muted grow'});
  #note = h('div', {role: 'status'});

  constructor(id, label, readOnly) {
    this.readOnly = readOnly;
    this.area = h('textarea', {id, class: 'data', dir: 'ltr', ...verbatim, input: () => this.#onInput()});
    this.select = h('select', {id: `${id}-notation`, 'aria-label': `Notation of ${label}`, change: () => this.#convert()},
      [...Object.keys(notations), 'JSON'].map(name => h('option', {}, name)));
    const file = h('input', {id: `${id}-file`, type: 'file', hidden: true, change: () => this.#upload(file)});
    this.element = h('div', {class: 'value'},
      h('div', {class: 'toolbar'}, h('label', {for: id}, label), this.#size, this.select,
        button('Download', () => this.#download()), !readOnly && [button('Upload', () => file.click()), file]),
      this.area, this.#note);
  }

  // bytes returns the value. It throws a SyntaxError if the text is not valid in its notation.
  get bytes() { return this.#typed ? (notations[this.#notation] ?? notations.Text).parse(this.area.value) : this.#bytes; }

  set bytes(bytes) {
    this.#bytes = bytes;
    this.#expanded = false;
    this.#render('JSON', true);
  }

  // check throws a SyntaxError if the user has typed something else as JSON.
  check() {
    try {
      if (this.#typed && this.#notation === 'JSON') JSON.parse(this.area.value);
    } catch (error) {
      throw new SyntaxError(`The value is not valid JSON. Correct it, or choose Text. ${error.message}`);
    }
  }

  // showSize replaces the note that the value was edited.
  showSize(length) { update(this.#size, format.plural(length, 'byte')); }

  differsFrom(bytes) {
    try {
      return !equal(this.bytes, bytes);
    } catch {
      return true;
    }
  }

  // render falls back from JSON to Text to Escaped. Text that it has indented is read-only, so that is never saved.
  #render(wanted, guessed = false) {
    const bytes = this.#bytes, stored = notations.Text.format(bytes), textual = wanted === 'Text' || wanted === 'JSON';
    const json = wanted !== 'JSON' || stored === null ? null : stored === '' && !guessed ? '' : indentJSON(stored);
    const text = json ?? stored, indented = text !== stored;
    this.#notation = this.select.value = !textual || json !== null ? wanted : text === null ? 'Escaped' : 'Text';
    const plain = textual && text !== null, partial = (json ?? bytes).length > maxEditable && !(plain && this.#expanded);
    this.area.value = plain ? text.slice(0, partial ? previewLength : undefined)
      : notations[this.#notation].format(bytes.subarray(0, partial ? previewLength : undefined));
    this.area.setSelectionRange(0, 0);
    this.area.readOnly = this.readOnly || partial || indented;
    this.#typed = false;
    this.showSize(bytes.length);
    this.#note.replaceChildren(h('div', {class: 'muted'},
      textual && !plain && 'This value is not plain text, so it is shown with escapes. ',
      wanted === 'JSON' && plain && json === null && !guessed && 'This value cannot be formatted as a JSON object or array. ',
      indented && ['Formatted for reading. ', !this.readOnly && button('Edit the stored text', () => this.#expand('Text'), {class: 'link edit'}), ' '],
      partial && 'Only the beginning of this large value is shown. ',
      partial && plain && button('Show all', () => this.#expand(this.#notation), {class: 'link'})));
  }

  #expand(notation) {
    this.#expanded = true;
    this.#render(notation);
    this.area.focus();
  }

  #onInput() {
    this.#typed = true;
    update(this.#size, 'edited');
  }

  // parsed calls use with the value, or explains why there is none.
  #parsed(use) {
    try {
      use(this.bytes);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      this.select.value = this.#notation;
      update(this.#note, notice('error', error.message));
    }
  }

  #convert() {
    this.#parsed(bytes => {
      this.#bytes = bytes;
      this.#render(this.select.value);
    });
  }

  #download() {
    this.#parsed(bytes => {
      const href = URL.createObjectURL(new Blob([bytes], {type: 'application/octet-stream'}));
      h('a', {href, download: 'value.bin'}).click();
      setTimeout(() => URL.revokeObjectURL(href), 60000);
    });
  }

  async #upload(input) {
    const [file] = input.files;
    if (!file) return;
    try {
      if (file.size > session.maxItemSize) throw new RangeError(`The file is larger than the limit of ${format.size(session.maxItemSize)} for an item.`);
      this.bytes = new Uint8Array(await file.arrayBuffer());
    } catch (error) {
      update(this.#note, notice('error', error.message));
    }
    input.value = '';
  }
}
