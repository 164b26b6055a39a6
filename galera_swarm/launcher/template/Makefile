# The targets come from the galera-swarm version that requirements.txt pins: `make help`. Add your own below.

PYTHON ?= python3
PINNED := $(shell $(PYTHON) tools/run --source)
ifeq ($(PINNED),)
$(error the pinned galera-swarm cannot be used; the reason is above)
endif
include $(PINNED)/Makefile
