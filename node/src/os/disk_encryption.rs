//! Finds out whether a directory is stored on dm-crypt, the disk encryption of Linux that LUKS uses.
//!
//! sysfs shows how block devices are stacked: each lists the devices below it in `slaves/`. Reading that needs no
//! privileges. Encryption in a disk's firmware, a hypervisor or a file system is not visible there.

use std::fs;
use std::path::Path;

/// Most layers of devices that are examined. Real stacks, such as LVM on LUKS on RAID on partitions, have about five.
const LAYERS_MAX: usize = 16;

/// Beginnings of the device-mapper UUIDs of encrypted volumes. cryptsetup also uses `CRYPT-` for volumes that only protect
/// integrity, such as `CRYPT-VERITY`.
const ENCRYPTED_UUIDS: [&str; 4] = ["CRYPT-LUKS", "CRYPT-PLAIN", "CRYPT-TCRYPT", "CRYPT-BITLK"];

/// What sysfs shows about the encryption of a directory. A device on several others gets the greatest of their values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Encryption {
    /// Everything that is written passes through dm-crypt.
    DmCrypt,
    /// The system does not tell. btrfs, ZFS, overlayfs and network file systems name no block device, a loop device is
    /// stored in a file, and a container or another operating system may have no sysfs.
    Unknown,
    /// Some data reaches a disk without passing through dm-crypt.
    NoDmCrypt,
}

/// Examines the devices below `directory`.
pub(crate) fn of_directory(directory: &Path) -> Encryption {
    let Ok(found) = rustix::fs::stat(directory) else { return Encryption::Unknown };
    let major = rustix::fs::major(found.st_dev);
    let minor = rustix::fs::minor(found.st_dev);
    of_device(&Path::new("/sys/dev/block").join(format!("{major}:{minor}")), LAYERS_MAX)
}

/// Examines the device with this directory in sysfs, and those below it.
fn of_device(device: &Path, layers_left: usize) -> Encryption {
    let Some(layers_left) = layers_left.checked_sub(1) else { return Encryption::Unknown };
    let uuid = fs::read_to_string(device.join("dm/uuid")).unwrap_or_default();
    if ENCRYPTED_UUIDS.iter().any(|prefix| uuid.starts_with(prefix)) {
        return Encryption::DmCrypt;
    }
    // The directory of a partition is inside that of its disk.
    if device.join("partition").exists() {
        return of_device(&device.join(".."), layers_left);
    }
    // Only real and emulated hardware has this link.
    if device.join("device").exists() {
        return Encryption::NoDmCrypt;
    }

    let below = fs::read_dir(device.join("slaves")).into_iter().flatten().flatten();
    below.map(|entry| of_device(&entry.path(), layers_left)).max().unwrap_or(Encryption::Unknown)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::path::PathBuf;

    use tempfile::TempDir;

    use super::*;

    // These UUIDs and the layout of `Sysfs` are those of Linux 6.1 with cryptsetup 2.6.
    const LUKS: &str = "CRYPT-LUKS2-332af412d0f34979a16896e5702f0a28-samira";
    const LVM: &str = "LVM-9UTcrA0Yuw2SKUSpv4OGruBIyabdXz0zRYLUV2gwVmDFtU25ofW01m4BtceTAdS5";

    struct Sysfs(TempDir);

    impl Sysfs {
        fn new() -> Sysfs {
            Sysfs(TempDir::new().unwrap())
        }

        fn disk(&self, name: &str) -> PathBuf {
            let hardware = self.0.path().join("devices/pci0000:00/0000:00:04.0/virtio3");
            let disk = hardware.join("block").join(name);
            fs::create_dir_all(disk.join("slaves")).unwrap();
            symlink(hardware, disk.join("device")).unwrap();
            disk
        }

        fn virtual_device(&self, name: &str, below: &[&Path]) -> PathBuf {
            let device = self.0.path().join("devices/virtual/block").join(name);
            fs::create_dir_all(device.join("slaves")).unwrap();
            for lower in below {
                symlink(lower, device.join("slaves").join(lower.file_name().unwrap())).unwrap();
            }
            device
        }

        fn mapping(&self, name: &str, uuid: &str, below: &[&Path]) -> PathBuf {
            let device = self.virtual_device(name, below);
            fs::create_dir(device.join("dm")).unwrap();
            fs::write(device.join("dm/uuid"), format!("{uuid}\n")).unwrap();
            device
        }

        /// Examines a device through a link, like those in `/sys/dev/block`.
        #[track_caller]
        fn check(&self, device: &Path, expected: Encryption) {
            let link = self.0.path().join("253:0");
            symlink(device, &link).unwrap();
            assert_eq!(of_device(&link, LAYERS_MAX), expected);
            fs::remove_file(link).unwrap();
        }
    }

    fn partition_of(disk: &Path) -> PathBuf {
        let partition = disk.join("part1");
        fs::create_dir(&partition).unwrap();
        fs::write(partition.join("partition"), "1\n").unwrap();
        partition
    }

    #[test]
    fn finds_dm_crypt_below_lvm_raid_and_partitions() {
        let sysfs = Sysfs::new();
        let first = sysfs.mapping("dm-0", LUKS, &[&partition_of(&sysfs.disk("vda"))]);
        let second = sysfs.mapping("dm-1", LUKS, &[&sysfs.disk("vdb")]);
        let raid = sysfs.virtual_device("md0", &[&first, &second]);
        sysfs.check(&first, Encryption::DmCrypt);
        sysfs.check(&sysfs.mapping("dm-2", LVM, &[&first]), Encryption::DmCrypt);
        sysfs.check(&partition_of(&raid), Encryption::DmCrypt);
    }

    #[test]
    fn one_unencrypted_disk_makes_a_volume_unencrypted() {
        let sysfs = Sysfs::new();
        let plain = partition_of(&sysfs.disk("vda"));
        let encrypted = sysfs.mapping("dm-0", LUKS, &[&sysfs.disk("vdb")]);
        sysfs.check(&plain, Encryption::NoDmCrypt);
        sysfs.check(&sysfs.mapping("dm-1", LVM, &[&encrypted, &plain]), Encryption::NoDmCrypt);
        sysfs.check(&sysfs.mapping("dm-2", "CRYPT-INTEGRITY-data", &[&plain]), Encryption::NoDmCrypt);
    }

    #[test]
    fn cannot_tell_without_a_disk_at_the_bottom() {
        let sysfs = Sysfs::new();
        let loop_device = sysfs.virtual_device("loop0", &[]);
        let encrypted = sysfs.mapping("dm-0", LUKS, &[&loop_device]);
        sysfs.check(&loop_device, Encryption::Unknown);
        sysfs.check(&sysfs.mapping("dm-1", LVM, &[&encrypted, &loop_device]), Encryption::Unknown);
        // btrfs reports a device number such as 0:41, which is not in sysfs.
        sysfs.check(Path::new("missing"), Encryption::Unknown);
        assert_eq!(of_directory(Path::new("/proc")), Encryption::Unknown);
    }
}
