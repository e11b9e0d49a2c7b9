# A cron job that is due every minute.
require "sidekiq"
require "sidekiq-cron"

class Tick
  include Sidekiq::Worker
  def perform = sleep(1)
end

Sidekiq.configure_server do |config|
  config.on(:startup) { Sidekiq::Cron::Job.create(name: "tick", cron: "* * * * *", class: "Tick") }
end
