// A field that shows and edits a value. Until the user types, it returns the original bytes.

import {equal, notations} from './bytes.js';
import {button, h, notice, update, verbatim} from './dom.js';
import * as format from './format.js';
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
      Object.keys(notations).map(name => h('option', {}, name)));
    const file = h('input', {id: `${id}-file`, type: 'file', hidden: true, change: () => this.#upload(file)});
    this.element = h('div', {class: 'value'},
      h('div', {class: 'toolbar'}, h('label', {for: id}, label), this.#size, this.select,
        button('Download', () => this.#download()), !readOnly && [button('Upload', () => file.click()), file]),
      this.area, this.#note);
  }

  // bytes returns the value. It throws a SyntaxError if the text is not valid in its notation.
  get bytes() { return this.#typed ? notations[this.#notation].parse(this.area.value) : this.#bytes; }

  set bytes(bytes) {
    this.#bytes = bytes;
    this.#expanded = false;
    this.#render('Text');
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

  #render(wanted) {
    const bytes = this.#bytes, text = notations.Text.format(bytes);
    this.#notation = this.select.value = wanted === 'Text' && text === null ? 'Escaped' : wanted;
    const plain = this.#notation === 'Text', partial = bytes.length > maxEditable && !(plain && this.#expanded);
    this.area.value = plain ? text.slice(0, partial ? previewLength : undefined)
      : notations[this.#notation].format(bytes.subarray(0, partial ? previewLength : undefined));
    this.area.setSelectionRange(0, 0);
    this.area.readOnly = this.readOnly || partial;
    this.#typed = false;
    this.showSize(bytes.length);
    this.#note.replaceChildren(h('div', {class: 'muted'},
      wanted !== this.#notation && 'This value is not plain text, so it is shown with escapes. ',
      partial && 'Only the beginning of this large value is shown. ',
      partial && plain && button('Show all', () => this.#expand(), {class: 'link'})));
  }

  #expand() {
    this.#expanded = true;
    this.#render('Text');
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
