#!/bin/sh
# Writes `blank/` again with the Python package, and lets other programs judge it: ExifTool must find a position in
# each sample before and none after, and the pixels must be the same.
set -e
cd "$(dirname "$0")"
has_position() {
    { exiftool -q -q -a -ee -u "$1" && cat "$1"; } | grep -aqE "48 (deg )?51|48[.,]858|488584|48,51"
}
pixels() {
    case $1 in
    *.cr3 | *.rw2) ;;
    *.tif) convert "$1" rgb:- | cksum ;;
    *.heic | *.avif) heif-convert "$1" "$work/decoded.y4m" >/dev/null && cksum <"$work/decoded.y4m" ;;
    *) ffmpeg -v error -xerror -err_detect crccheck+explode -i "$1" -map 0:v -f md5 - ;;
    esac
}
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

rm -f blank/*
for sample in tagged/*; do
    blank=blank/${sample#*/}
    PYTHONPATH=../../client-fltk/python python3 -B -c 'import sys; from samira._geotags import without_geotags
sys.stdout.buffer.write(without_geotags(sys.stdin.buffer.read()))' <"$sample" >"$blank"
    has_position "$sample" || { echo "$sample has no position" && exit 1; }
    ! has_position "$blank" || { echo "$blank has a position" && exit 1; }
    before=$(pixels "$sample")
    after=$(pixels "$blank")
    [ "$before" = "$after" ] || { echo "$blank has other pixels" && exit 1; }
done
