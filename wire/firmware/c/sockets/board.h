/* A board on BSD sockets. It announces each start in a room, and answers "ping". */
#ifndef BOARD_H
#define BOARD_H

#include "samira.h"

/* Runs the board. It returns only if it cannot start, or after its key was revoked. */
void run_board(const char *key, const char *servers, uint64_t room, const samira_flash *flash, uint32_t random);

#endif
