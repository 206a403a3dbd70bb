// router COUNT
//
// Creates the TUN devices port1 to portCOUNT, and forwards IPv4 packets between them. The last byte of a
// packet's destination is the number of its port. This does the work of netem, which many kernels lack.
//
// Each line of input changes one direction of a link: FROM TO DELAY_MS LOSS_SHARE BYTES_PER_MS.
// The router ends when its input does.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <math.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

constexpr int PORTS_MAX = 16;
constexpr int PACKET_BYTES_MAX = 65535;
// A link drops a packet that would have to wait longer than this for those before it.
constexpr int QUEUE_MS_MAX = 100;
// The other ports get their turn after this many packets from one.
constexpr int BURST_MAX = 64;

struct packet {
  STAILQ_ENTRY(packet) next;
  double arrival_ms;
  ssize_t length;
  char bytes[];
};

struct link {
  double delay_ms, loss_share, bytes_per_ms;
  // When the link will have sent all the packets that it has accepted.
  double idle_ms;
  STAILQ_HEAD(, packet) packets;
};

static int port_count;
// The standard input comes first, so that each port has the index of its number.
static struct pollfd inputs[PORTS_MAX + 1] = {{.fd = STDIN_FILENO, .events = POLLIN}};
static struct link links[PORTS_MAX + 1][PORTS_MAX + 1];

static double now_ms() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static bool is_port(int number) { return number >= 1 && number <= port_count; }

static void open_port(int port) {
  struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  snprintf(device.ifr_name, IFNAMSIZ, "port%d", port);
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0 || ioctl(fd, TUNSETIFF, &device) < 0) err(1, "this user cannot use /dev/net/tun");
  inputs[port] = (struct pollfd){.fd = fd, .events = POLLIN};
  for (int to = 1; to <= port_count; to++) {
    links[port][to].bytes_per_ms = INFINITY;
    STAILQ_INIT(&links[port][to].packets);
  }
}

static void read_setting() {
  char line[200];
  int from, to, rest;
  if (fgets(line, sizeof line, stdin) == nullptr) exit(0);
  if (sscanf(line, "%d %d%n", &from, &to, &rest) != 2 || !is_port(from) || !is_port(to)) {
    errx(1, "this line names no link: %s", line);
  }
  struct link *link = &links[from][to];
  if (sscanf(line + rest, "%lf %lf %lf", &link->delay_ms, &link->loss_share, &link->bytes_per_ms) != 3) {
    errx(1, "this line lacks a number: %s", line);
  }
}

// Puts a copy of the packet on its link, unless the packet is lost.
static void route(int from, const struct iphdr *packet, ssize_t length) {
  int to = ntohl(packet->daddr) & 0xff;
  if (packet->version != 4 || !is_port(to)) return;
  struct link *link = &links[from][to];
  double now = now_ms();
  if (link->idle_ms - now > QUEUE_MS_MAX || drand48() < link->loss_share) return;
  link->idle_ms = fmax(link->idle_ms, now) + length / link->bytes_per_ms;
  struct packet *copy = malloc(sizeof *copy + length);
  if (copy == nullptr) err(1, "malloc");
  memcpy(copy->bytes, packet, length);
  copy->length = length;
  copy->arrival_ms = link->idle_ms + link->delay_ms;
  STAILQ_INSERT_TAIL(&link->packets, copy, next);
}

static void receive(int port) {
  union {
    struct iphdr header;
    char bytes[PACKET_BYTES_MAX];
  } packet;
  for (int count = 0; count < BURST_MAX; count++) {
    ssize_t length = read(inputs[port].fd, packet.bytes, sizeof packet.bytes);
    if (length < (ssize_t)sizeof packet.header) return;
    route(port, &packet.header, length);
  }
}

// Delivers the packets of a link that have arrived, and returns when the next one will.
static double deliver(int from, int to, double now) {
  struct link *link = &links[from][to];
  while (!STAILQ_EMPTY(&link->packets)) {
    struct packet *packet = STAILQ_FIRST(&link->packets);
    if (packet->arrival_ms > now) return packet->arrival_ms;
    if (write(inputs[to].fd, packet->bytes, packet->length) < 0) warn("port%d lost a packet", to);
    STAILQ_REMOVE_HEAD(&link->packets, next);
    free(packet);
  }
  return INFINITY;
}

int main(int count, char **arguments) {
  port_count = count == 2 ? atoi(arguments[1]) : 0;
  if (port_count < 1 || port_count > PORTS_MAX) errx(1, "there can be 1 to %d machines", PORTS_MAX);
  for (int port = 1; port <= port_count; port++) open_port(port);
  srand48(getpid());
  // By default, Linux may end each wait 50 microseconds late, which is a tenth of a short link's delay.
  prctl(PR_SET_TIMERSLACK, 1);
  // Lines in a buffer of the C library would not wake ppoll.
  setbuf(stdin, nullptr);
  dprintf(STDOUT_FILENO, "ready\n");
  for (;;) {
    double now = now_ms(), next_ms = now + 900;
    for (int from = 1; from <= port_count; from++) {
      for (int to = 1; to <= port_count; to++) next_ms = fmin(next_ms, deliver(from, to, now));
    }
    struct timespec timeout = {.tv_nsec = fmax(0, next_ms - now_ms()) * 1e6};
    if (ppoll(inputs, port_count + 1, &timeout, nullptr) <= 0) continue;
    // Settings go first, so that each holds for all packets that are sent after it.
    if (inputs[0].revents != 0) {
      read_setting();
      continue;
    }
    for (int port = 1; port <= port_count; port++) {
      if (inputs[port].revents != 0) receive(port);
    }
  }
}
