services:
  redis:
    image: redis:7.4
    command: redis-server --appendonly yes --appendfsync always
    ports: ["6379:6379"]
    volumes: ["redis-data:/data"]

volumes:
  redis-data:
