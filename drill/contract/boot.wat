;; The first contract of a sandbox's chain. `activate` takes digests of protocol features, 32 bytes each, which take effect with the next
;; block. It can import nothing else: the chain refuses code that needs a feature which is not active yet.
(module
  (import "env" "read_action_data" (func $read (param i32 i32) (result i32)))
  (import "env" "preactivate_feature" (func $activate (param i32)))
  (memory 1)
  (func (export "apply") (param $receiver i64) (param $code i64) (param $action i64)
    (local $at i32) (local $end i32)
    (if (i64.ne (local.get $action) (i64.const 0x3232ed9b2a000000)) (then (return))) ;; activate
    (local.set $at (i32.const 64)) ;; a pointer of 0 is refused
    (local.set $end (i32.add (local.get $at) (call $read (local.get $at) (i32.const 65000))))
    (loop $next
      (if (i32.lt_u (local.get $at) (local.get $end))
        (then
          (call $activate (local.get $at))
          (local.set $at (i32.add (local.get $at) (i32.const 32)))
          (br $next))))))
