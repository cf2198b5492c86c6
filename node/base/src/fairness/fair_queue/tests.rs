use proptest::prelude::*;

use super::*;

fn new_queue(waiting_max: usize, waiting_per_key_max: usize, in_flight_per_key_max: usize) -> FairQueue<u8, u8, u32> {
    FairQueue::new(Bounds { waiting_max, waiting_per_key_max, in_flight_per_key_max })
}

#[test]
fn round_robin_by_subnet_then_by_connection() {
    let mut queue = new_queue(100, 100, 100);
    for item in 0..4 {
        assert_eq!(queue.push(1, 1, item), None);
    }
    queue.push(1, 2, 10);
    queue.push(2, 1, 20);
    queue.push(2, 1, 21);
    let order: Vec<u32> = std::iter::from_fn(|| queue.begin()).map(|(_, _, item)| item).collect();
    assert_eq!(order, [0, 20, 10, 21, 1, 2, 3]);
    assert!(queue.is_empty());
}

#[test]
fn sparse_key_goes_first_without_starving_others() {
    let mut queue = new_queue(1000, 100, 1);
    for key in 0..3 {
        (0..3).for_each(|item| assert_eq!(queue.push(1, key, item), None));
    }
    let begin = |queue: &mut FairQueue<u8, u8, u32>| {
        let (group, key, item) = queue.begin().unwrap();
        queue.done(group, key);
        (group, key, item)
    };
    assert_eq!([(); 3].map(|()| begin(&mut queue).1), [0, 1, 2]);
    queue.push(1, 9, 90);
    assert_eq!(begin(&mut queue), (1, 9, 90), "before all keys with a backlog");
    let mut passed = 0;
    loop {
        queue.push(1, 9, 90);
        match begin(&mut queue) {
            (1, 9, _) => passed += 1,
            other => break assert_eq!(other, (1, 0, 1)),
        }
    }
    // Four sparse keys went before.
    assert_eq!(passed, SPARSE_IN_A_ROW_MAX - 4);
}

#[test]
fn limits_in_flight_items_per_key() {
    let mut queue = new_queue(100, 100, 1);
    for item in 0..3 {
        queue.push(1, 1, item);
    }
    assert_eq!(queue.begin(), Some((1, 1, 0)));
    assert_eq!(queue.begin(), None);
    queue.push(1, 2, 10);
    assert_eq!(queue.begin(), Some((1, 2, 10)));
    queue.done(1, 1);
    assert_eq!(queue.begin(), Some((1, 1, 1)));
    assert_eq!(queue.forget(1, 1), 1);
    queue.done(1, 1);
    queue.done(1, 2);
    assert!(queue.groups.is_empty() && queue.next.is_empty());
}

#[test]
fn full_queue_drops_from_the_longest_backlog() {
    let mut queue = new_queue(4, 3, 1);
    for item in 0..3 {
        assert_eq!(queue.push(1, 1, item), None);
    }
    assert_eq!(queue.push(1, 1, 3), Some(3), "no more than its share");
    assert_eq!(queue.push(2, 1, 20), None);
    assert_eq!(queue.push(3, 1, 30), Some(2), "the newest of the longest queue");
    assert_eq!(queue.push(1, 1, 4), Some(4));
    assert_eq!(queue.push(4, 1, 40), Some(1));
    assert_eq!(queue.push(5, 1, 50), Some(50), "nobody has more than one");
}

#[test]
fn flood_from_one_subnet_does_not_lock_out_another() {
    let mut queue = new_queue(4, 3, 1);
    for key in 0..4 {
        assert_eq!(queue.push(1, key, u32::from(key)), None);
    }
    assert_eq!(queue.push(1, 4, 4), Some(4), "in its own network nobody has more than one");
    assert_eq!(queue.push(2, 1, 20), Some(3), "one from the network with four");
    assert_eq!(queue.push(2, 2, 21), Some(2));
    assert_eq!(queue.push(2, 3, 22), Some(22), "two and two");
    let order: Vec<u32> = std::iter::from_fn(|| queue.begin()).map(|(_, _, item)| item).collect();
    assert_eq!(order, [0, 20, 1, 21]);
}

proptest! {
    /// After any series of steps nothing is lost, nothing is stuck, and an empty queue holds no memory.
    #[test]
    fn every_item_leaves_once(steps in proptest::collection::vec((0u8..5, 0u8..3, 0u8..3), 1..200)) {
        let mut queue = new_queue(12, 5, 2);
        let (mut next, mut inside, mut in_flight) = (0, 0usize, Vec::new());
        for (step, group, key) in steps {
            match step {
                0 | 1 => {
                    next += 1;
                    inside += usize::from(queue.push(group, key, next).is_none());
                }
                2 => if let Some((group, key, _)) = queue.begin() {
                    inside -= 1;
                    in_flight.push((group, key));
                },
                3 => inside -= usize::from(queue.take_if(|item| item % 3 == u32::from(key)).is_some()),
                _ if key == 0 => inside -= queue.forget(group, key),
                _ => if let Some((group, key)) = in_flight.pop() {
                    queue.done(group, key);
                },
            }
            prop_assert_eq!(queue.len(), inside);
        }
        while inside > 0 || !in_flight.is_empty() {
            if let Some((group, key, _)) = queue.begin() {
                inside -= 1;
                in_flight.push((group, key));
            } else {
                let (group, key) = in_flight.pop().expect("something may begin, or is in flight");
                queue.done(group, key);
            }
        }
        prop_assert!(queue.groups.is_empty() && queue.next.is_empty());
    }
}

#[test]
fn search_covers_the_first_subnets_with_all_their_connections() {
    let mut queue = FairQueue::new(Bounds { waiting_max: 100, waiting_per_key_max: 1, in_flight_per_key_max: 1 });
    (0..100).for_each(|key| assert_eq!(queue.push(key / 10, key, ()), None));
    assert_eq!(queue.begin_where(4, |_, key, ()| key >= 40), None);
    assert_eq!(queue.begin_where(4, |_, key, ()| key == 39), Some((3, 39, ())));
}
