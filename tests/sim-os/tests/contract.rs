//! Checks that programs behave the same on Linux and on the simulated OS, and that each fault has its documented
//! effect.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::os::unix::fs::FileExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;
use std::{panic, thread};

use sim_os::{DiskHealth, Link, Machine};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SECOND: Duration = Duration::from_secs(1);

fn simulated<T: 'static>(seed: u64, program: impl FnOnce() -> T + panic::UnwindSafe + 'static) -> T {
    let (done, result) = mpsc::channel();
    let record = sim_os::run(seed, |_| (), move || done.send(panic::catch_unwind(program)).unwrap());
    result.recv().unwrap().unwrap_or_else(|_| panic!("{}", record.trace.join("\n")))
}

/// Runs a program in an empty directory, on Linux and under some seeds.
fn in_both(program: fn(&Path)) {
    program(tempfile::tempdir().unwrap().path());
    (0..5).for_each(|seed| simulated(seed, move || program(Path::new("/tmp"))));
}

/// Runs a process to its end.
fn on<T: Send + 'static>(machine: Machine, program: impl FnOnce() -> T + Send + 'static) -> T {
    let (done, result) = mpsc::channel();
    machine.start(move || done.send(program()).unwrap());
    result.recv().unwrap()
}

#[test]
fn files_are_written_renamed_listed_and_removed() {
    in_both(|top| {
        assert_eq!(fs::write(top.join("a/b/one"), "").unwrap_err().kind(), ErrorKind::NotFound);
        fs::create_dir_all(top.join("a/b")).unwrap();
        let file = File::create_new(top.join("a/b/one")).unwrap();
        assert_eq!(File::create_new(top.join("a/b/one")).unwrap_err().kind(), ErrorKind::AlreadyExists);
        fs::rename(top.join("a/b/one"), top.join("a/two")).unwrap();
        file.write_all_at(b"late", 2).unwrap();
        file.set_len(5).unwrap();
        assert_eq!(fs::read(top.join("a/two")).unwrap(), b"\0\0lat");
        let listed = fs::read_dir(top.join("a")).unwrap().map(Result::unwrap);
        let listed: BTreeSet<_> = listed.map(|entry| (entry.file_name(), entry.metadata().unwrap().is_dir())).collect();
        assert_eq!(listed, [("b".into(), true), ("two".into(), false)].into());
        assert_eq!(fs::remove_dir(top.join("a")).unwrap_err().kind(), ErrorKind::DirectoryNotEmpty);
        fs::remove_dir_all(top.join("a")).unwrap();
        assert!(!top.join("a").exists());
    });
}

#[test]
fn tcp_stream_times_out_closes_and_resets() {
    in_both(|_| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(TcpListener::bind(address).unwrap_err().kind(), ErrorKind::AddrInUse);
        let mut client = TcpStream::connect(address).unwrap();
        let (mut server, from) = listener.accept().unwrap();
        assert_eq!(from, client.local_addr().unwrap());
        client.set_read_timeout(Some(SECOND / 100)).unwrap();
        assert_eq!(client.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
        client.write_all(b"hello").unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        assert_eq!(std::io::read_to_string(&mut server).unwrap(), "hello");

        let mut unread = TcpStream::connect(address).unwrap();
        unread.write_all(b"?").unwrap();
        listener.accept().unwrap().0.peek(&mut [0]).unwrap();
        assert_eq!(unread.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
        // The client's port is taken, and nobody listens there.
        assert_eq!(TcpStream::connect_timeout(&from, 60 * SECOND).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    });
}

#[test]
fn unix_socket_connects_threads() {
    in_both(|top| {
        let listener = UnixListener::bind(top.join("socket")).unwrap();
        let server = thread::spawn(move || std::io::read_to_string(listener.accept().unwrap().0).unwrap());
        UnixStream::connect(top.join("socket")).unwrap().write_all(b"hello").unwrap();
        assert_eq!(server.join().unwrap(), "hello");
        assert_eq!(UnixStream::connect(top.join("socket")).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    });
}

#[test]
fn tokio_is_woken_by_sockets_timers_and_threads() {
    in_both(|_| {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mut client = tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let (mut server, _) = listener.accept().await.unwrap();
            assert!(tokio::time::timeout(SECOND / 100, server.read_u64()).await.is_err());
            client.write_u64(tokio::task::spawn_blocking(|| 7).await.unwrap()).await.unwrap();
            assert_eq!(server.read_u64().await.unwrap(), 7);
        });
    });
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the simulated OS must intercept exactly these calls")]
fn the_seed_alone_decides_order_time_and_random_numbers() {
    let draw = || {
        let (ran, order) = mpsc::channel();
        for (number, ran) in vec![ran; 9].into_iter().enumerate() {
            thread::spawn(move || ran.send(number));
        }
        let hashed = Vec::from_iter((0..20).collect::<HashSet<u8>>());
        (Vec::from_iter(order), hashed, getrandom::u64().unwrap(), std::time::SystemTime::now())
    };
    let (first, other) = (simulated(1, draw), simulated(2, draw));
    assert_eq!(first, simulated(1, draw));
    assert!(first.0 != other.0 && first.1 != other.1 && first.2 != other.2);
}

#[test]
fn power_loss_keeps_synced_data_and_any_subset_of_unsynced_blocks() {
    let cut = || {
        let machine = Machine::new("one");
        on(machine, || {
            let file = File::create("/file").unwrap();
            file.write_all_at(&[1; 8192], 0).unwrap();
            file.sync_all().unwrap();
            File::open("/").unwrap().sync_all().unwrap();
            file.write_all_at(&[2; 8192], 0).unwrap();
            File::create("/unflushed").unwrap();
        });
        machine.cut_power();
        on(machine, || {
            fs::read("/file").map(|bytes| ([bytes[0], bytes[8191]], Path::new("/unflushed").exists())).unwrap()
        })
    };
    let (blocks, names): (BTreeSet<_>, BTreeSet<_>) = (0..60).map(|seed| simulated(seed, cut)).unzip();
    assert_eq!(blocks, [[1, 1], [1, 2], [2, 1], [2, 2]].into());
    assert_eq!(names, [false, true].into());
}

#[test]
fn fsync_of_a_directory_does_not_cover_the_entries_of_another() {
    let cut = || {
        let machine = Machine::new("one");
        on(machine, || {
            for directory in ["/a/other", "/a/synced"] {
                fs::create_dir_all(directory).unwrap();
                File::create(Path::new(directory).join("file")).unwrap();
            }
            File::open("/a/synced").unwrap().sync_all().unwrap();
            File::open("/a").unwrap().sync_all().unwrap();
        });
        machine.cut_power();
        on(machine, || ["/a/synced/file", "/a/other", "/a/other/file"].map(|path| Path::new(path).exists()))
    };
    let found: BTreeSet<_> = (0..20).map(|seed| simulated(seed, cut)).collect();
    assert_eq!(found, [[true, true, false], [true, true, true]].into());
}

#[test]
fn removing_or_replacing_a_file_frees_its_space() {
    simulated(0, || {
        Machine::current().set_disk(DiskHealth { free_bytes: 4, ..DiskHealth::HEALTHY });
        fs::write("/one", "four").unwrap();
        fs::remove_file("/one").unwrap();
        fs::write("/two", "four").unwrap();
        fs::write("/empty", "").unwrap();
        fs::rename("/empty", "/two").unwrap();
        fs::write("/three", "four").unwrap();
        assert_eq!(fs::write("/two", "!").unwrap_err().kind(), ErrorKind::StorageFull);
    });
}

#[test]
fn a_full_disk_and_a_failing_one_refuse_writes() {
    simulated(0, || {
        Machine::current().set_disk(DiskHealth { free_bytes: 4, ..DiskHealth::HEALTHY });
        fs::write("/one", "four").unwrap();
        assert_eq!(fs::write("/two", "!").unwrap_err().kind(), ErrorKind::StorageFull);
        Machine::current().set_disk(DiskHealth { fails: true, ..DiskHealth::HEALTHY });
        assert_eq!(File::open("/one").unwrap().sync_all().unwrap_err().raw_os_error(), Some(libc::EIO));
    });
}

#[test]
fn kill_closes_connections_but_power_loss_sends_nothing() {
    for (has_power, expected) in [(true, Ok(0)), (false, Err(ErrorKind::WouldBlock))] {
        simulated(0, move || {
            let (listener, machine) = (TcpListener::bind("127.0.0.1:1").unwrap(), Machine::new("other"));
            let process = machine.start(|| drop(TcpStream::connect("127.0.0.1:1").unwrap().read(&mut [0])));
            let (mut stream, _) = listener.accept().unwrap();
            if has_power {
                process.kill()
            } else {
                machine.cut_power()
            }
            stream.set_read_timeout(Some(60 * SECOND)).unwrap();
            assert_eq!(stream.read(&mut [0]).map_err(|error| error.kind()), expected);
        });
    }
}

#[test]
fn lossy_link_drops_duplicates_and_reorders_datagrams() {
    let over = |link| {
        simulated(0, move || {
            let (socket, sender) = (UdpSocket::bind("127.0.0.1:1").unwrap(), Machine::new("sender"));
            sender.set_link(Machine::current(), link);
            sender.start(|| {
                (0..50).for_each(|number| drop(UdpSocket::bind("0.0.0.0:0").unwrap().send_to(&[number], "127.0.0.1:1")))
            });
            socket.set_read_timeout(Some(60 * SECOND)).unwrap();
            let mut byte = [0];
            Vec::from_iter(std::iter::from_fn(|| socket.recv_from(&mut byte).ok().map(|_| byte[0])))
        })
    };
    assert_eq!(over(Link::HEALTHY), Vec::from_iter(0..50));
    let arrived = over(Link { jitter: SECOND, loss_percent: 20, duplicate_percent: 20, ..Link::HEALTHY });
    let different = BTreeSet::from_iter(&arrived).len();
    assert!(different < 50 && different < arrived.len() && !arrived.is_sorted(), "{arrived:?}");
}
