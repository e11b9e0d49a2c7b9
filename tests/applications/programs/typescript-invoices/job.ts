// Numbers invoices without a lock. The compiler removes the types, so the lines move.
interface Store {
  get(key: string): Promise<string | null>;
  set(key: string, value: number): Promise<unknown>;
}
declare const require: (name: string) => new () => Store;
const store = new (require("ioredis"))();

async function nextNumber(): Promise<number> {
  const next = Number(await store.get("number")) + 1;
  await store.set("number", next);
  return next;
}

setInterval(async () => {
  console.log("invoice", await nextNumber());
}, 500);
