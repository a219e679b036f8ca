const { setTimeout } = require("node:timers/promises");
const app = require("express")();

app.use(require("./sessions.js"));
app.get("/", async ({ query, session }, response) => {
  if (query.do == "login") {
    Object.assign(session, { user: "Ann", items: 0 });
  }
  await setTimeout(50);
  if (query.do == "add" && session.user) {
    session.items++;
  }
  response.send(`${session.user ?? "nobody"} ${session.items ?? 0}`);
});
app.listen(process.argv[2], "127.0.0.1");
