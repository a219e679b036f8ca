// Shows each step of the lesson, and the scheduler after the same turns, and yields the name of each slide.
function* () {
  for (let i = 0; i <= played.steps.length; i++) {
    if (i) goToStep(i);
    yield `step ${i}`;
  }
  if (!played.schedules) return;
  history.replaceState(null, "", lessonAddress(lesson, "scheduler"));
  showPlace();
  for (const {turns = []} of played.steps) {
    setSchedule([...turns]);
    yield `the scheduler after turns [${turns}]`;
  }
}
