# The random searches. Each commit has its own seed, so a run can be repeated.
speed_up_node

seed=$((16#$(git rev-parse HEAD | cut -c 1-7)))
step "three minutes of searches, with seed $seed"
search 3 "$seed"
