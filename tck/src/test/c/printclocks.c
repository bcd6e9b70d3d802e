/* For each line of input, prints the monotonic clock and four readings of the wall clock, in seconds.
   Run tck/build-clockshift after a change. */
#include <stdio.h>
#include <sys/time.h>
#include <time.h>

__attribute__((used)) static const char source_hash[] = SOURCE_HASH;

static long seconds(clockid_t clock) {
  struct timespec now;
  return clock_gettime(clock, &now) ? -1 : now.tv_sec;
}

int main(void) {
  while (getchar() == '\n') {
    struct timeval now;
    gettimeofday(&now, NULL);
    printf("%ld %ld %ld %ld %ld\n", seconds(CLOCK_MONOTONIC), seconds(CLOCK_REALTIME), seconds(CLOCK_REALTIME_COARSE),
           now.tv_sec, time(NULL));
    fflush(stdout);
  }
}
