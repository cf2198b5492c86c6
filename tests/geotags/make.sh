#!/bin/sh
# Makes the samples in `tagged/`, with ImageMagick, ExifTool, FFmpeg and libheif. Each shows the same position.
#
# `blank/` has what the clients make of them. After a change to either folder, run `check.sh`.
set -e
cd "$(dirname "$0")/tagged"
rm -f ./*
tag() { exiftool -q -overwrite_original "$@"; }
exif() { tag -GPSLatitude=48.8584 -GPSLatitudeRef=N -GPSLongitude=2.2945 -GPSLongitudeRef=E -Orientation#=6 "$@"; }
xmp() { tag -XMP:GPSLatitude=48.8584 -XMP:GPSLongitude=2.2945 -XMP:Title=Tower -api Compact=NoPadding "$@"; }
draw() { convert -size 16x16 gradient:red-blue -depth 8 "$@"; }
film() { ffmpeg -v error -f lavfi -i testsrc=size=32x32:rate=5:duration=0.4 "$@"; }
h264="-c:v libx264 -pix_fmt yuv420p -bsf:v filter_units=remove_types=6"
place=+48.8584+002.2945/

for name in photo.jpg photo.png photo.webp photo.tif; do
    draw $name
    exif $name
    xmp $name
done
draw TIFF64:big.tif
convert photo.jpg converted.png
draw plain.png
heif-enc plain.png -o photo.heic >/dev/null
heif-enc -A plain.png -o photo.avif >/dev/null
rm plain.png
exif photo.heic photo.avif
xmp -api Compact=Shorthand photo.heic photo.avif

film $h264 -metadata location=$place 3gpp.mp4
film $h264 android.mp4
tag -UserData:GPSCoordinates=48.8584,2.2945 -ItemList:GPSCoordinates=48.8584,2.2945 android.mp4
xmp android.mp4
film $h264 iphone.mov
tag -Keys:GPSCoordinates=48.8584,2.2945 -Keys:Make=Apple iphone.mov
film $h264 -metadata location=$place converted.mkv
printf '1\n00:00:00,000 --> 00:00:00,400\nISO 100, GPS (2.2945, 48.8584, 19)\n' >route.srt
film -i route.srt $h264 -c:s mov_text drone.mp4
film -i route.srt $h264 -c:s mov_text -movflags empty_moov+frag_keyframe fragments.mp4
film -i route.srt $h264 -c:s mov_text -movflags empty_moov+default_base_moof+frag_every_frame relative.mp4
rm route.srt
cat photo.jpg android.mp4 >motion.jpg

# No tool writes the other formats, so they are assembled from these.
film $h264 -f mpegts -mpegts_m2ts_mode 1 camcorder.mts
python3 ../assemble.py
ffmpeg -v error -i camcorder.mts -c copy -f mpegts converted.m2t
