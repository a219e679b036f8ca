require "rails"
require "active_support/all"
require "action_controller/railtie"

class Shop < Rails::Application
  config.root = __dir__
  config.eager_load = false
  config.secret_key_base = "test" * 16
  config.logger = Logger.new($stderr)
  config.log_level = :warn
  routes.append { root to: "pages#show" }
end

class PagesController < ActionController::Base
  def show
    session.update(user: "Ann", items: 0) if params[:do] == "login"
    user = session[:user]
    form_authenticity_token # The default layout calls it, and it stores a token in the session.
    sleep 0.05
    session[:items] += 1 if params[:do] == "add" && user
    render plain: "#{user || "nobody"} #{session[:items] || 0}"
  end
end

Shop.initialize!
run Shop
