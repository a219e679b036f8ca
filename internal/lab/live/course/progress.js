// The student's predictions, which the browser keeps: the index of a choice, by lesson ID.

const progressKey = "weensydb-course";
let predictions = {};

// If the browser denies storage, predictions last only as long as the page.
function loadProgress() {
  try {
    predictions = {...JSON.parse(localStorage.getItem(progressKey))};
  } catch {}
}

function updateProgress(update) {
  loadProgress(); // another tab may have changed it
  update();
  try {
    localStorage.setItem(progressKey, JSON.stringify(predictions));
  } catch {}
}

// predicted returns the choice that the student has made, if any.
const predicted = lesson => lesson.choices[predictions[lesson.id]];

const tally = some => `${some.length} lessons, ${some.filter(predicted).length} predicted, ${some.filter(l => predicted(l)?.right).length} correctly`;
