// A scheduler with the default settings. The argument selects the release of node-resque.
const { Scheduler } = require(process.argv[2]);

const scheduler = new Scheduler({ connection: { pkg: "ioredis", host: "127.0.0.1", port: 6379, database: 0 } });
scheduler.on("poll", () => console.log("polled at", Math.floor(Date.now() / 5000)));
scheduler.connect().then(() => scheduler.start());
