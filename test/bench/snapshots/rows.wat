;; A contract that writes and deletes rows in tables of its own.
;;
;; An action's data is a list of orders, each of four 64-bit numbers: the table, the first key, the number of rows, and
;; a seed. The rows have every second key from the first on. The seed 0 deletes them.
;;
;; A row has 96 bytes, of which a third does not compress: its key, one of 131,072 owners, an amount, a symbol, a time,
;; a hash, and a piece of text.
(module
  (import "env" "read_action_data" (func $read (param i32 i32) (result i32)))
  (import "env" "db_find_i64" (func $find (param i64 i64 i64 i64) (result i32)))
  (import "env" "db_store_i64" (func $store (param i64 i64 i64 i64 i32 i32) (result i32)))
  (import "env" "db_update_i64" (func $update (param i32 i64 i32 i32)))
  (import "env" "db_remove_i64" (func $remove (param i32)))
  (memory 1)
  ;; The row is at 0, the text at 128, and the orders at 1024.
  (data (i32.const 128) "common wooden shovel, rare steel drill, epic mining ship, reward for staking, deposit, first edition, season pass, land plot")

  (func $mix (param $x i64) (result i64)
    (local.set $x (i64.mul (i64.xor (local.get $x) (i64.shr_u (local.get $x) (i64.const 31))) (i64.const 0x9e3779b97f4a7c15)))
    (local.set $x (i64.mul (i64.xor (local.get $x) (i64.shr_u (local.get $x) (i64.const 29))) (i64.const 0xbf58476d1ce4e5b9)))
    (i64.xor (local.get $x) (i64.shr_u (local.get $x) (i64.const 32))))

  (func $fill (param $key i64) (param $seed i64)
    (local $random i64) (local $text i32)
    (local.set $random (call $mix (i64.add (local.get $key) (local.get $seed))))
    (local.set $text (i32.add (i32.const 128) (i32.and (i32.wrap_i64 (i64.shr_u (local.get $random) (i64.const 20))) (i32.const 63))))
    (i64.store (i32.const 0) (local.get $key))
    (i64.store (i32.const 8) (call $mix (i64.and (local.get $random) (i64.const 0x1ffff))))
    (i64.store (i32.const 16) (i64.shr_u (local.get $random) (i64.const 44)))
    (i64.store (i32.const 24) (i64.const 0x53595304))
    (i64.store (i32.const 32) (i64.add (i64.const 1700000000) (i64.mul (local.get $key) (i64.const 7))))
    (i64.store (i32.const 40) (call $mix (local.get $random)))
    (i64.store (i32.const 48) (call $mix (i64.load (i32.const 40))))
    (i64.store (i32.const 56) (i64.load offset=0 (local.get $text)))
    (i64.store (i32.const 64) (i64.load offset=8 (local.get $text)))
    (i64.store (i32.const 72) (i64.load offset=16 (local.get $text)))
    (i64.store (i32.const 80) (i64.load offset=24 (local.get $text)))
    (i64.store (i32.const 88) (i64.load offset=32 (local.get $text))))

  (func $set (param $self i64) (param $table i64) (param $key i64) (param $seed i64)
    (local $row i32)
    (local.set $row (call $find (local.get $self) (local.get $self) (local.get $table) (local.get $key)))
    (if (i64.eqz (local.get $seed))
      (then
        (if (i32.ge_s (local.get $row) (i32.const 0)) (then (call $remove (local.get $row))))
        (return)))
    (call $fill (local.get $key) (local.get $seed))
    (if (i32.ge_s (local.get $row) (i32.const 0))
      (then (call $update (local.get $row) (local.get $self) (i32.const 0) (i32.const 96)))
      (else (drop (call $store (local.get $self) (local.get $table) (local.get $self) (local.get $key) (i32.const 0) (i32.const 96))))))

  (func (export "apply") (param $self i64) (param $code i64) (param $action i64)
    (local $order i32) (local $end i32) (local $done i64)
    (if (i64.ne (local.get $action) (i64.const 0xbd39800000000000)) (then (return))) ;; "rows"
    (local.set $order (i32.const 1024))
    (local.set $end (i32.add (local.get $order) (call $read (local.get $order) (i32.const 64000))))
    (loop $orders
      (local.set $done (i64.const 0))
      (loop $rows
        (call $set (local.get $self) (i64.load (local.get $order))
          (i64.add (i64.load offset=8 (local.get $order)) (i64.mul (local.get $done) (i64.const 2)))
          (i64.load offset=24 (local.get $order)))
        (local.set $done (i64.add (local.get $done) (i64.const 1)))
        (br_if $rows (i64.lt_u (local.get $done) (i64.load offset=16 (local.get $order)))))
      (local.set $order (i32.add (local.get $order) (i32.const 32)))
      (br_if $orders (i32.lt_u (local.get $order) (local.get $end))))))
