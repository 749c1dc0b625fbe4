;; The system contract of a sandbox's chain: it passes each action's bytes to the chain.
;;
;;   setprods      the producers, in format 1 of set_proposed_producers_ex
;;   setfinalizer  a finalizer policy, in the format of set_finalizers
;;   regfinkey     8 bytes that name a finalizer key, and the policy in which that key is active; stored for actfinkey
;;   actfinkey     an account and the text of its new finalizer key, as in the system contract of public chains
;;
;; A key is named by the first 8 characters after PUB_BLS_. The data is read to address 64: the chain refuses a pointer of 0.
(module
  (import "env" "read_action_data" (func $read (param i32 i32) (result i32)))
  (import "env" "require_auth" (func $require_auth (param i64)))
  (import "env" "eosio_assert" (func $assert (param i32 i32)))
  (import "env" "set_proposed_producers_ex" (func $producers (param i64 i32 i32) (result i64)))
  (import "env" "set_finalizers" (func $finalizers (param i64 i32 i32)))
  (import "env" "db_store_i64" (func $store (param i64 i64 i64 i64 i32 i32) (result i32)))
  (import "env" "db_find_i64" (func $find (param i64 i64 i64 i64) (result i32)))
  (import "env" "db_get_i64" (func $get (param i32 i32 i32) (result i32)))
  (memory 1)
  (data (i32.const 65000) "the producers were not accepted\00")
  (data (i32.const 65100) "finalizer key is not registered\00")
  (func (export "apply") (param $receiver i64) (param $code i64) (param $action i64)
    (local $size i32) (local $row i32)
    (if (i64.eq (local.get $action) (i64.const 0xc2b35bd138000000)) ;; setprods
      (then
        (local.set $size (call $read (i32.const 64) (i32.const 64000)))
        (call $assert (i64.ge_s (call $producers (i64.const 1) (i32.const 64) (local.get $size)) (i64.const 0)) (i32.const 65000))))
    (if (i64.eq (local.get $action) (i64.const 0xc2b2b74cd177d570)) ;; setfinalizer
      (then
        (local.set $size (call $read (i32.const 64) (i32.const 64000)))
        (call $finalizers (i64.const 0) (i32.const 64) (local.get $size))))
    (if (i64.eq (local.get $action) (i64.const 0xba98b74e0af00000)) ;; regfinkey
      (then
        (local.set $size (call $read (i32.const 64) (i32.const 64000)))
        (drop (call $store (local.get $receiver) (i64.const 0x5ba7057b00000000) (local.get $receiver) ;; table finkeys
          (i64.load (i32.const 64)) (i32.const 72) (i32.sub (local.get $size) (i32.const 8))))))
    (if (i64.eq (local.get $action) (i64.const 0x3232b74e0af00000)) ;; actfinkey
      (then
        (drop (call $read (i32.const 64) (i32.const 64000)))
        (call $require_auth (i64.load (i32.const 64)))
        ;; 8 bytes of account, 2 of the text's length, 8 of its prefix
        (local.set $row (call $find (local.get $receiver) (local.get $receiver) (i64.const 0x5ba7057b00000000) (i64.load (i32.const 82))))
        (call $assert (i32.ge_s (local.get $row) (i32.const 0)) (i32.const 65100))
        (local.set $size (call $get (local.get $row) (i32.const 64) (i32.const 64000)))
        (call $finalizers (i64.const 0) (i32.const 64) (local.get $size))))))
