# Serves one request for each line of input: a transaction with that query.
require "active_record"
require "active_support/configuration_file"

ActiveRecord::Base.configurations = ActiveSupport::ConfigurationFile.parse("database.yml")
ActiveRecord::Base.establish_connection(:production)
$stdout.sync = true
$stdin.each_line do |query|
  puts(ActiveRecord::Base.with_connection { |made| made.transaction { made.select_value(query) } })
end
