"""The sandbox's servers: Docker containers that act as whole machines, with disks, networks and images."""
