;; The system contract of a sandbox's chain on Leap, which refuses system.wat because it has no finalizers.
;;
;;   setprods  the producers, in format 1 of set_proposed_producers_ex
(module
  (import "env" "read_action_data" (func $read (param i32 i32) (result i32)))
  (import "env" "eosio_assert" (func $assert (param i32 i32)))
  (import "env" "set_proposed_producers_ex" (func $producers (param i64 i32 i32) (result i64)))
  (memory 1)
  (data (i32.const 65000) "the producers were not accepted\00")
  (func (export "apply") (param $receiver i64) (param $code i64) (param $action i64)
    (local $size i32)
    (if (i64.ne (local.get $action) (i64.const 0xc2b35bd138000000)) (then (return))) ;; setprods
    (local.set $size (call $read (i32.const 64) (i32.const 64000)))
    (call $assert (i64.ge_s (call $producers (i64.const 1) (i32.const 64) (local.get $size)) (i64.const 0)) (i32.const 65000))))
