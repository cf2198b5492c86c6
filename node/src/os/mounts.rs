//! Mount points: where a path is mounted, and where it should be.
//!
//! A disk that is not mounted leaves an empty directory, which takes files like any other.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const FSTAB: &str = "/etc/fstab";

/// Directory of the systemd units that an operator has written.
const UNITS: &str = "/etc/systemd/system";

/// Most symbolic links that are followed in one path, as in Linux.
const LINKS_MAX: usize = 40;

/// A file system that the machine is configured to mount, and that is not mounted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingMount {
    /// Where it should be mounted.
    pub(crate) point: PathBuf,
    /// The file that says so.
    pub(crate) listed_in: PathBuf,
}

/// The file system that should hold `path` but is not mounted, according to `/etc/fstab` and systemd's mount units. The
/// path need not exist.
pub(crate) fn missing_above(path: &Path) -> Option<MissingMount> {
    let path = resolve(&std::path::absolute(path).ok()?, LINKS_MAX);
    let actual = match fs::read("/proc/self/mountinfo") {
        Ok(table) => deepest(mounted_disks(&String::from_utf8_lossy(&table)).into_iter(), &path)?,
        Err(_) => mount_point(&path)?,
    };
    let mut configured = configured_mounts();
    configured.retain(|mount| mount.point.is_absolute());
    configured.iter_mut().for_each(|mount| mount.point = resolve(&mount.point, LINKS_MAX));
    configured.retain(|mount| path.starts_with(&mount.point));
    let innermost = configured.into_iter().max_by_key(|mount| mount.point.components().count())?;
    (!actual.starts_with(&innermost.point)).then_some(innermost)
}

/// A line of `/proc/self/mountinfo`; see `proc_pid_mountinfo(5)`.
struct Mount<'a> {
    id: &'a str,
    parent_id: &'a str,
    device: &'a str,
    /// The directory of the device that is mounted.
    root: PathBuf,
    point: PathBuf,
}

/// The mount points in `/proc/self/mountinfo`, except those of a directory that is bound onto itself. systemd makes such
/// mounts for a service's writable paths, whether or not their disks are there.
fn mounted_disks(table: &str) -> Vec<PathBuf> {
    let mut mounts = Vec::new();
    for line in table.lines() {
        if let [id, parent_id, device, root, point, ..] = Vec::from_iter(line.split(' '))[..] {
            mounts.push(Mount { id, parent_id, device, root: unescape(root), point: unescape(point) });
        }
    }
    let is_self_bind = |mount: &Mount<'_>| {
        let parent = mounts.iter().find(|parent| parent.id == mount.parent_id && parent.id != mount.id);
        parent.is_some_and(|parent| {
            let covered = mount.point.strip_prefix(&parent.point).map(|below| parent.root.join(below));
            parent.device == mount.device && covered.is_ok_and(|covered| covered == mount.root)
        })
    };
    mounts.iter().filter(|mount| !is_self_bind(mount)).map(|mount| mount.point.clone()).collect()
}

fn unescape(path: &str) -> PathBuf {
    path.replace("\\040", " ").into()
}

/// All mount points in the machine's configuration, whether or not they are mounted.
fn configured_mounts() -> Vec<MissingMount> {
    let fstab = fs::read_to_string(FSTAB).unwrap_or_default();
    let mut mounts = Vec::from_iter(mount_points(&fstab).map(|point| MissingMount { point, listed_in: FSTAB.into() }));
    for unit in fs::read_dir(UNITS).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if unit.extension().is_some_and(|extension| extension == "mount")
            && let Ok(text) = fs::read_to_string(&unit)
            && let Some(point) = text.lines().find_map(|line| line.trim().strip_prefix("Where="))
        {
            mounts.push(MissingMount { point: point.trim().into(), listed_in: unit });
        }
    }
    mounts
}

/// Like [`Path::canonicalize`], for an absolute path that may not exist. It follows up to `links_max` dangling links,
/// because a link to a disk that is not mounted is one.
fn resolve(path: &Path, links_max: usize) -> PathBuf {
    if let Ok(canonical) = path.canonicalize() {
        return canonical;
    }
    let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return path.to_owned() };
    let parent = resolve(parent, links_max);
    match fs::read_link(parent.join(name)) {
        Ok(target) if links_max > 0 => resolve(&parent.join(target), links_max - 1),
        _ => parent.join(name),
    }
}

/// Mount point of the file system that holds a canonical path; `None` if the system does not tell.
pub(crate) fn mount_point(path: &Path) -> Option<PathBuf> {
    match fs::read("/proc/self/mounts") {
        Ok(table) => deepest(mount_points(&String::from_utf8_lossy(&table)), path),
        // macOS has no such table, and no bind mounts either.
        Err(_) => Some(top_of_device(path).to_owned()),
    }
}

/// The highest ancestor of a canonical path that is on the same device.
pub(crate) fn top_of_device(path: &Path) -> &Path {
    let device = |path: &Path| fs::metadata(path).ok().map(|metadata| metadata.dev());
    path.ancestors().take_while(|above| device(above) == device(path)).last().unwrap_or(path)
}

/// Mount points of a table in the format of `fstab(5)`.
fn mount_points(table: &str) -> impl Iterator<Item = PathBuf> {
    let entries = table.lines().filter(|line| !line.trim_start().starts_with('#'));
    entries.filter_map(|line| line.split_whitespace().nth(1)).map(unescape)
}

/// The longest of these mount points that contains `path`.
pub(crate) fn deepest(points: impl Iterator<Item = PathBuf>, path: &Path) -> Option<PathBuf> {
    points.filter(|point| point.is_absolute() && path.starts_with(point)).max_by_key(|point| point.components().count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_mount_point_of_a_path() {
        let fstab = "# /dev/sdc /mnt/usb/old\nUUID=1 / ext4 rw 0 1\n/dev/sdb\t/mnt/usb exfat nofail\n/swap none swap\n\
                     nas:/x /mnt/my\\040nas nfs";
        let point = |path: &str| deepest(mount_points(fstab), Path::new(path)).unwrap();
        assert_eq!(point("/mnt/usb/old/samira"), Path::new("/mnt/usb"));
        assert_eq!(point("/mnt/usb2"), Path::new("/"));
        assert_eq!(point("/mnt/my nas"), Path::new("/mnt/my nas"));
    }

    #[test]
    fn directory_that_is_bound_onto_itself_is_no_disk() {
        let table = "1 0 8:1 / / ro - ext4 /dev/sda1 rw\n2 1 8:1 /srv /srv rw - ext4 /dev/sda1 rw\n\
                     3 1 8:17 / /mnt rw - ext4 /dev/sdb1 rw\n4 3 8:17 / /mnt rw - ext4 /dev/sdb1 rw\n\
                     5 1 8:1 /home/data /var/lib/samira rw - ext4 /dev/sda1 rw";
        assert_eq!(mounted_disks(table), ["/", "/mnt", "/var/lib/samira"].map(PathBuf::from));
    }

    #[test]
    fn resolves_a_link_to_a_disk_that_is_not_mounted() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        std::os::unix::fs::symlink("mnt/usb", root.join("link")).unwrap();
        assert_eq!(resolve(&root.join("link/samira"), LINKS_MAX), root.join("mnt/usb/samira"));

        std::os::unix::fs::symlink("loop", root.join("loop")).unwrap();
        assert_eq!(resolve(&root.join("loop"), LINKS_MAX), root.join("loop"));
    }
}
