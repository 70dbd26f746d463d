// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>A disk operation.</summary>
public enum DiskOperation
{
    /// <summary>Opens an existing file.</summary>
    Open,

    /// <summary>Creates a file or directory.</summary>
    Create,

    /// <summary>Reads from a file.</summary>
    Read,

    /// <summary>Writes to a file.</summary>
    Write,

    /// <summary>Flushes a file to disk.</summary>
    Flush,

    /// <summary>Changes the length of a file.</summary>
    SetLength,

    /// <summary>Renames a file.</summary>
    Rename,

    /// <summary>Deletes a file.</summary>
    Delete,

    /// <summary>Lists the files in a directory.</summary>
    List,

    /// <summary>Flushes a directory's entries to disk.</summary>
    SyncDirectory,

    /// <summary>Locks a directory.</summary>
    Lock,

    /// <summary>Encrypts data before writing it. No I/O is involved, but a failure stops the log just as a failed write does.</summary>
    Encrypt,
}
