cache = ActiveSupport::Cache.lookup_store(:mem_cache_store, "127.0.0.1:11212")
Rails.application.config.session_store :cache_store, cache: cache, expire_after: 1.day
