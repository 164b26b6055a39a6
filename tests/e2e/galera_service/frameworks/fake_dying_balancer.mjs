// Listens on loopback, passes on the greeting from UPSTREAM, and hangs up when the client begins TLS.
import { once } from "node:events";
import { connect, createServer } from "node:net";

const server = createServer((client) => {
  const upstream = connect(6446, process.env.UPSTREAM);
  upstream.once("data", (greeting) => {
    upstream.destroy();
    client.write(greeting);
  });
  client.once("data", () => client.end()).on("error", () => {});
});
await once(server.listen(6446, "127.0.0.1").unref(), "listening");
