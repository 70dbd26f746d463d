// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// A synchronous file system abstraction for the log. Changes are not durable until flushed. <see cref="SimulatedDisk"/> simulates power
/// failures, torn writes and I/O errors. Implementations must be thread-safe and report all failures as <see cref="LogIOException"/>.
/// </summary>
public interface IBlockFileSystem
{
    /// <summary>Gets the real file system.</summary>
    static IBlockFileSystem Default { get; } = new SystemBlockFileSystem();

    /// <summary>
    /// Durably creates a directory and any missing parents, with owner-only access. Has no effect if the directory exists.
    /// </summary>
    /// <param name="path">The directory.</param>
    void CreateDirectory(string path);

    /// <summary>Lists the files in a directory, in ordinal order.</summary>
    /// <returns>The file names without their paths, or an empty list if the directory does not exist.</returns>
    IReadOnlyList<string> List(string directory);

    /// <summary>Returns whether a file exists.</summary>
    /// <param name="path">The file.</param>
    /// <returns>True if the file exists.</returns>
    bool Exists(string path);

    /// <summary>
    /// Creates an empty file with owner-only access, overwriting any existing file. Call <see cref="SyncDirectory"/> to make its directory
    /// entry durable.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <returns>The file, open for reading and writing.</returns>
    IBlockFile Create(string path);

    /// <summary>Opens an existing file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="writable">True to open the file for writing as well as reading.</param>
    IBlockFile Open(string path, bool writable);

    /// <summary>
    /// Atomically renames a file, overwriting the destination. Call <see cref="SyncDirectory"/> to make the change durable.
    /// </summary>
    /// <param name="from">The old name.</param>
    /// <param name="to">The new name.</param>
    void Rename(string from, string to);

    /// <summary>
    /// Deletes a file if it exists. Open handles remain usable. Call <see cref="SyncDirectory"/> to make the change durable.
    /// </summary>
    /// <param name="path">The file.</param>
    void Delete(string path);

    /// <summary>Makes all file creations, renames and deletions in a directory durable.</summary>
    /// <param name="path">The directory.</param>
    void SyncDirectory(string path);

    /// <summary>Acquires a lock that is exclusive within and across processes. It is released automatically if the process exits.</summary>
    /// <param name="path">The lock file, which is created if needed and never deleted.</param>
    /// <returns>A handle that releases the lock when disposed.</returns>
    IDisposable Lock(string path);
}
