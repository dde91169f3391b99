clusterd_core_sources += %D%/obstacles.c %D%/pairing.c %D%/standby.c %D%/state.h %D%/takeover.c \
	%D%/tolerance.h
