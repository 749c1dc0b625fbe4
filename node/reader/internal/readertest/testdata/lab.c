// The contract on every account of the recorded chains. Most actions pass their data to one host function.
//
//   clang --target=wasm32 -mcpu=mvp -Os -nostdlib -Wl,--no-entry,--export=apply,--allow-undefined,--strip-all \
//     -Wl,-z,stack-size=8192 -o lab.wasm lab.c
//
// Add -DSAVANNA once the chain has activated all protocol features.

typedef unsigned char u8;
typedef unsigned int u32;
typedef unsigned long long u64;

u32 read_action_data(void *, u32);
void require_recipient(u64);
void send_inline(const void *, u32);
void send_context_free_inline(const void *, u32);
void send_deferred(const void *id, u64 payer, const void *, u32, u32 replace);
int cancel_deferred(const void *id);
void eosio_assert_message(u32, const void *, u32);
void eosio_assert_code(u32, u64);
void prints_l(const void *, u32);
int db_find_i64(u64 code, u64 scope, u64 table, u64 key);
int db_get_i64(int, void *, u32);
int db_store_i64(u64 scope, u64 table, u64 payer, u64 key, const void *, u32);
void db_update_i64(int, u64 payer, const void *, u32);
void db_remove_i64(int);
int db_idx64_store(u64 scope, u64 table, u64 payer, u64 key, const void *);
void preactivate_feature(const void *);
long long set_proposed_producers(const void *, u32);
void set_resource_limits(u64, long long ram, long long net, long long cpu);
void set_action_return_value(const void *, u32);
void set_finalizers(u64 format, const void *, u32);

// NAME is the 64-bit form of a name of up to 12 letters.
#define LETTER(s, i) (i < sizeof(s) - 1 ? (u64)(s[i % sizeof(s)] - 'a' + 6) << (59 - 5 * i) : 0)
#define FOUR(s, i) (LETTER(s, i) | LETTER(s, (i + 1)) | LETTER(s, (i + 2)) | LETTER(s, (i + 3)))
#define NAME(s) (FOUR(s, 0) | FOUR(s, 4) | FOUR(s, 8))

static u64 self;

static u64 word(const u8 *data) { return *(const u64 *)data; }

// blob reads a length, and leaves *data at the bytes that follow it.
static u32 blob(const u8 **data) {
  for (u32 size = 0, shift = 0;; shift += 7) {
    u8 b = *(*data)++;
    size |= (b & 127) << shift;
    if (b < 128) return size;
  }
}

static void put(u64 scope, u64 table, u64 key, const void *row, u32 size) {
  int found = db_find_i64(self, scope, table, key);
  if (found < 0) db_store_i64(scope, table, self, key, row, size);
  else db_update_i64(found, self, row, size);
}

static void credit(u64 owner, u64 amount, u64 symbol) {
  u64 balance[2] = {0, symbol};
  int found = db_find_i64(self, owner, NAME("balances"), symbol >> 8);
  if (found >= 0) db_get_i64(found, balance, sizeof balance);
  balance[0] += amount;
  put(owner, NAME("balances"), symbol >> 8, balance, sizeof balance);
}

static void act(u64 action, const u8 *data, u32 size);

// steps runs a list of actions, each a name and its data, within the present one.
static void steps(const u8 *data) {
  for (u32 count = blob(&data); count > 0; count--) {
    u64 action = word(data);
    data += 8;
    u32 size = blob(&data);
    act(action, data, size);
    data += size;
  }
}

// react runs the steps that the action "hook" has stored for an event.
static void react(u64 event) {
  u8 row[2048];
  int found = db_find_i64(self, self, NAME("hooks"), event);
  if (found < 0) return;
  db_get_i64(found, row, sizeof row);
  steps(row + 8);
}

static void act(u64 action, const u8 *data, u32 size) {
  const u8 *rest = data;
  if (action == NAME("put")) {
    put(self, NAME("rows"), word(data), data, size);
#ifdef SAVANNA
    set_action_return_value(data, size);
  } else if (action == NAME("finalizers")) {
    set_finalizers(0, data, size);
#endif
  } else if (action == NAME("erase")) {
    db_remove_i64(db_find_i64(self, self, NAME("rows"), word(data)));
  } else if (action == NAME("index")) {
    db_idx64_store(self, NAME("index"), self, word(data), data);
  } else if (action == NAME("transfer")) {
    credit(word(data), -word(data + 16), word(data + 24));
    credit(word(data + 8), word(data + 16), word(data + 24));
    require_recipient(word(data));
    require_recipient(word(data + 8));
  } else if (action == NAME("steps")) {
    steps(data);
  } else if (action == NAME("hook")) {
    put(self, NAME("hooks"), word(data), data, size);
  } else if (action == NAME("onblock") || action == NAME("onerror")) {
    react(action);
  } else if (action == NAME("notify")) {
    require_recipient(word(data));
  } else if (action == NAME("send")) {
    send_inline(data, size);
  } else if (action == NAME("sendfree")) {
    send_context_free_inline(data, size);
  } else if (action == NAME("defer")) {
    send_deferred(data, self, data + 17, size - 17, data[16]);
  } else if (action == NAME("cancel")) {
    cancel_deferred(data);
  } else if (action == NAME("print")) {
    size = blob(&rest);
    prints_l(rest, size);
  } else if (action == NAME("fail")) {
    size = blob(&rest);
    eosio_assert_message(0, rest, size);
  } else if (action == NAME("failcode")) {
    eosio_assert_code(0, word(data));
  } else if (action == NAME("spin")) {
    for (volatile u64 n = word(data); n > 0; n--) {}
  } else if (action == NAME("feature")) {
    preactivate_feature(data);
  } else if (action == NAME("producers")) {
    set_proposed_producers(data, size);
  } else if (action == NAME("limits")) {
    set_resource_limits(word(data), word(data + 8), -1, -1);
  }
}

void apply(u64 receiver, u64 code, u64 action) {
  static u8 data[8192];
  self = receiver;
  if (receiver == code || action == NAME("onerror")) act(action, data, read_action_data(data, sizeof data));
  else react(action);
}
