/* The part of <stdlib.h> that clang's <immintrin.h> uses, which ring includes on x86-64. */
#pragma once
#include <stddef.h>

void *malloc(size_t size);
void free(void *memory);
