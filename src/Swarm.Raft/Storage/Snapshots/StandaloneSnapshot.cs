// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Internal;

/// <summary>
/// A snapshot file that has a fixed name and does not depend on a log. Not thread-safe. Intended for use by other Swarm packages only.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StandaloneSnapshot(IBlockFileSystem files, string path)
{
    /// <summary>Gets the path of the file.</summary>
    public string FilePath => path;

    /// <summary>Gets whether the file exists.</summary>
    public bool Exists => files.Exists(path);

    private string TemporaryPath => path + FileNames.UnfinishedSuffix;

    /// <summary>Replaces the file atomically and durably. A reader that has the old file open still sees all of it.</summary>
    /// <returns>The size of the file in bytes.</returns>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public long Replace(ILogCipher cipher, SnapshotMetadata metadata, Action<Stream> write)
    {
        ArgumentNullException.ThrowIfNull(cipher);
        ArgumentNullException.ThrowIfNull(metadata);
        ArgumentNullException.ThrowIfNull(write);
        using var content = new SnapshotWriteStream(files, TemporaryPath, cipher, metadata, store: null);
        write(content);
        content.Complete();
        files.Rename(TemporaryPath, path);
        files.SyncDirectory(Path.GetDirectoryName(path)!);
        return content.FileLength;
    }

    /// <summary>Opens the file for reading.</summary>
    /// <exception cref="IOException">The file is missing, corrupt, or encrypted with an unknown key.</exception>
    public SnapshotReadStream Open(ILogCipher cipher)
    {
        ArgumentNullException.ThrowIfNull(cipher);
        return new SnapshotReadStream(files.Open(path, writable: false), cipher);
    }

    /// <summary>Gets the id of the oldest key that the file needs, or 0 if the file is missing or already unreadable.</summary>
    /// <remarks>Safe to call while another thread replaces the file.</remarks>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public uint ReadKeyId(ILogCipher cipher)
    {
        ArgumentNullException.ThrowIfNull(cipher);
        try
        {
            using SnapshotReadStream? content = Exists ? Open(cipher) : null;
            return content?.KeyId ?? 0;
        }
        catch (IOException e) when (e is LogCorruptedException or LogKeyException)
        {
            return 0;
        }
    }

    /// <summary>Deletes the file, along with anything that an interrupted write left behind.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public void Delete()
    {
        if (Exists || files.Exists(TemporaryPath))
        {
            files.Delete(path);
            files.Delete(TemporaryPath);
            files.SyncDirectory(Path.GetDirectoryName(path)!);
        }
    }
}
