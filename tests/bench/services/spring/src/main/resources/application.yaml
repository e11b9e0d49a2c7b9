spring:
  application.name: shop
  main.banner-mode: "off"
  jpa.open-in-view: false
  data.redis:
    host: ${REDIS_HOST}
    port: ${REDIS_PORT}
    repositories.enabled: false

shop:
  lock:
    lease-time: 10s
    wait-time: 10s
