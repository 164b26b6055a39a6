// Serves one request for each line of input: a connection of the pool with that query.
import { createInterface } from "node:readline";
import { pool } from "./database.mjs";

for await (const sql of createInterface({ input: process.stdin })) {
  const connection = await pool.getConnection();
  const [[answer]] = await connection.query({ sql, rowsAsArray: true });
  await connection.release();
  console.log(answer);
}
await pool.end();
