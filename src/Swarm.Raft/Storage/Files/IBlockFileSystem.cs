// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The file system that the log uses. All calls are synchronous. Nothing is durable before a flush. <see cref="SystemBlockFileSystem"/>
/// uses the files of the operating system. <see cref="SimulatedDisk"/> simulates power failures, incomplete writes and errors.
/// Implementations must be thread-safe. A call that fails throws <see cref="LogIOException"/> and no other exception.
/// </summary>
public interface IBlockFileSystem
{
    /// <summary>
    /// Creates a directory and its missing parents. Only the owner can access it. It is durable on return. Has no effect if the directory
    /// exists.
    /// </summary>
    /// <param name="path">The directory.</param>
    void CreateDirectory(string path);

    /// <summary>Gets the names of the files in a directory, in ordinal order. Empty if the directory does not exist.</summary>
    /// <returns>The names without the directory.</returns>
    IReadOnlyList<string> List(string directory);

    /// <summary>Returns whether a file exists.</summary>
    /// <param name="path">The file.</param>
    /// <returns>True if the file exists.</returns>
    bool Exists(string path);

    /// <summary>
    /// Creates an empty file, and replaces an existing file with the same name. Only the owner can access it. The name is durable after
    /// <see cref="SyncDirectory"/>.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <returns>The file, open for reading and writing.</returns>
    IBlockFile Create(string path);

    /// <summary>Opens an existing file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="writable">True if the file will also be written.</param>
    IBlockFile Open(string path, bool writable);

    /// <summary>
    /// Renames a file, and replaces an existing file with the new name. Readers see either the old or the new file. The change is durable
    /// after <see cref="SyncDirectory"/>.
    /// </summary>
    /// <param name="from">The old name.</param>
    /// <param name="to">The new name.</param>
    void Rename(string from, string to);

    /// <summary>
    /// Deletes a file. Has no effect if the file does not exist. Programs that have the file open can still use it. The change is durable
    /// after <see cref="SyncDirectory"/>.
    /// </summary>
    /// <param name="path">The file.</param>
    void Delete(string path);

    /// <summary>Makes all new, changed and deleted file names in a directory durable.</summary>
    /// <param name="path">The directory.</param>
    void SyncDirectory(string path);

    /// <summary>
    /// Takes an exclusive lock. No other holder can have it at the same time, in this process or in another one. The lock ends when the
    /// process ends.
    /// </summary>
    /// <param name="path">A separate file for the lock. It is created if it does not exist, and it is not deleted.</param>
    /// <returns>Releases the lock when it is disposed.</returns>
    IDisposable Lock(string path);
}
