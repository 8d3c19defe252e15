//go:build clockshift

#include "textflag.h"

TEXT ·wrapClock(SB), NOSPLIT, $0
	MOVQ  runtime·vdsoClockgettimeSym(SB), AX
	TESTQ AX, AX
	JEQ   done
	MOVQ  AX, ·unshifted(SB)
	LEAQ  ·shifted(SB), AX
	MOVQ  AX, runtime·vdsoClockgettimeSym(SB)

done:
	RET

// shifted is called as a C function: DI is the clock's id, and SI points to the result.
TEXT ·shifted(SB), NOSPLIT, $16
	MOVQ DI, 0(SP)
	MOVQ SI, 8(SP)
	MOVQ ·unshifted(SB), AX
	CALL AX
	CMPL 0(SP), $0 // CLOCK_REALTIME
	JNE  done
	MOVQ 8(SP), SI
	MOVQ ·shiftSeconds(SB), CX
	ADDQ CX, (SI)

done:
	RET
