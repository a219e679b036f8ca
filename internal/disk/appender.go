package disk

// DirectBlock is the alignment of an Appender's writes, in bytes.
const DirectBlock = 4 << 10
