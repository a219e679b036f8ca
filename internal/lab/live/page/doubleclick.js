// For both pages: the first click of a double click can bring another control under the pointer, such as a choice
// of the next lesson. The second click counts only on the same control.

let clickedControl;

addEventListener("click", event => {
  const control = event.target.closest("a, button, summary, [role=button]") ?? event.target;
  if (event.detail <= 1) clickedControl = control;
  if (control === clickedControl) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}, true);
