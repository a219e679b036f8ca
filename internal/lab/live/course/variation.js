// Faults that are injected in the picture.
