# The random searches, with a fresh seed.
speed_up_node

seed=$(((RANDOM * 32768 + RANDOM) % 1000000000))
step "an hour of searches, with seed $seed"
search 60 "$seed"
