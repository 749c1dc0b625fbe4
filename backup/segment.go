package backup

// Segment boundaries depend only on a file's class (how nodeos writes it), so unchanged data keeps its position. The
// segment size begins at 1<<shift bytes and doubles after every runSegments segments, up to maxSegment. This bounds the
// number of segments, and the existing boundaries of a growing file never move.
const (
	runSegments = 1 << 17
	maxSegment  = 8 << 20

	shiftState = 14 // files in which scattered pages are rewritten in place
	shiftPlain = 20 // all others
	minShift   = 12
	maxShift   = 23
	maxSize    = 1 << 56 // maximum size of a file in a manifest
)

// segmentShift is the base-2 logarithm of the size of a file's first segments.
type segmentShift uint8

// at returns the offset and full length of segment i.
func (l segmentShift) at(i int64) (offset, size int64) {
	size = 1 << l
	for i >= runSegments && size < maxSegment {
		offset += runSegments * size
		size *= 2
		i -= runSegments
	}
	return offset + i*size, size
}

// index returns the segment that contains a byte offset.
func (l segmentShift) index(offset int64) (i int64) {
	size := int64(1) << l
	for size < maxSegment && offset >= runSegments*size {
		offset -= runSegments * size
		size *= 2
		i += runSegments
	}
	return i + offset/size
}

// count returns the number of segments in a file of this size. The last may be short.
func (l segmentShift) count(size int64) int64 {
	if size <= 0 {
		return 0
	}
	return l.index(size-1) + 1
}

// whole returns the number of complete segments in a file of this size.
func (l segmentShift) whole(size int64) int64 { return l.index(max(size, 0)) }

// span returns the offset and actual length of segment i in a file of this size.
func (l segmentShift) span(i, size int64) (offset, n int64) {
	offset, n = l.at(i)
	return offset, min(n, size-offset)
}
