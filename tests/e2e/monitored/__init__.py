"""A stack with monitoring and the services that it watches."""
