// Shows each step of the lesson, and the scheduler after the same turns, and yields the name of each slide.
function* () {
  keepAddress = () => {}; // it would take a quarter of the time
  for (let i = 0; i <= played.steps.length; i++) {
    if (i !== stepNumber) goToStep(i);
    yield `step ${i}`;
  }
  if (!played.schedules) return;
  history.replaceState(null, "", lessonAddress(lesson, "scheduler"));
  showPlace();
  for (const {turns = []} of played.steps) {
    setSchedule([...turns]);
    yield `the scheduler after turns [${turns}]`;
  }
  history.replaceState(null, "", lessonAddress(lesson));
  showPlace();
}
