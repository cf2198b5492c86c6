#!/bin/sh
# Makes the seeds of the `picture` target in the current directory, with ImageMagick.
set -e
draw() { convert -size 18x10 gradient:red-blue -set comment '52 31 N 13 24 E' "$@"; }
translucent() { draw -alpha set -channel A -fx i/w +channel "$@"; }

draw -interlace JPEG -sampling-factor 2x2 progressive.jpg
draw -colorspace Gray grey.jpg
draw -colorspace CMYK cmyk.jpg
draw -interlace PNG PNG8:interlaced.png
translucent PNG64:deep.png
draw -quality 70 lossy.webp
translucent -quality 70 alpha.webp
translucent gradient:green-white -quality 70 animated.webp
# ImageMagick 6 appends the first frame as a file of its own.
truncate -s $(($(od -An -j4 -N4 -tu4 animated.webp) + 8)) animated.webp
draw gradient:green-white -loop 0 animated.gif
