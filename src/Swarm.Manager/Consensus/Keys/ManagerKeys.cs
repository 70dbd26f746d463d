// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// The keys of one manager, stored in a file of its state directory. Data keys encrypt the log and the snapshots. While the manager is
/// locked, they also encrypt its private keys, and the file itself is encrypted with the unlock key of the cluster. So nobody can read the
/// state of a locked manager without the unlock key. Each change replaces the whole file atomically. After a crash, the directory contains
/// the old or the new file, and both can decrypt all other files. Thread-safe. Methods that change the keys wait for the disk.
/// <para>To change the keys, call <see cref="Rotate"/> or <see cref="SetUnlockKey"/>, then <see cref="RaftDisk.Rotate"/> and
/// <see cref="CertificateDirectory.Reprotect"/>. After a snapshot has replaced the old log, call <see cref="Retire"/>.</para>
/// </summary>
public sealed class ManagerKeys : IDisposable
{
    /// <summary>The name of the file in the state directory.</summary>
    internal const string FileName = "manager-keys";

    private const string TemporarySuffix = ".tmp";
    private readonly Lock _lock = new();
    private readonly IBlockFileSystem _files;
    private readonly IRandomBytes _random;
    private readonly AesGcmLogCipher _cipher;
    private readonly NodeKeyProtector _protector;
    private readonly bool _readOnly;
    private volatile KeyRing _ring;

    private ManagerKeys(string path, KeyRing ring, IBlockFileSystem files, IRandomBytes random, bool readOnly)
    {
        Path = path;
        _ring = ring;
        _files = files;
        _random = random;
        _readOnly = readOnly;
        _cipher = new AesGcmLogCipher(random);
        foreach (DataKey key in ring.Keys)
        {
            _cipher.Add(key.Id, key.Material);
        }

        _cipher.Use(ring.Current.Id);
        _protector = new NodeKeyProtector(() => _ring, random);
    }

    /// <summary>The path of the file.</summary>
    public string Path { get; }

    /// <summary>The cipher of the log and its snapshots. Pass it to <see cref="RaftDisk.Open"/>.</summary>
    public ILogCipher Cipher => _cipher;

    /// <summary>Encrypts private keys while the manager is locked. Assign it to <see cref="CertificateDirectory.Protector"/>.</summary>
    public IKeyProtector Protector => _protector;

    /// <summary>True if the next start needs the unlock key.</summary>
    public bool IsLocked => _ring.IsLocked;

    /// <summary>The unlock key that encrypts the file. Null if the manager is not locked.</summary>
    public UnlockKey? UnlockKey => _ring.UnlockKey;

    /// <summary>The latest version of the cluster object whose unlock key was applied. 0 if none was applied yet.</summary>
    public ulong Version => _ring.Version;

    /// <summary>The ids of the data keys, newest first. The first key encrypts new data.</summary>
    public IReadOnlyList<uint> KeyIds => [.. _ring.Keys.Select(static k => k.Id)];

    /// <summary>
    /// True if a change of the data key is in progress. If this is true after a start, call <see cref="RaftDisk.Rotate"/>.
    /// </summary>
    public bool IsRotating => _ring.Keys.Count > 1;

    /// <summary>Opens the keys of a manager. Creates them if the directory contains none.</summary>
    /// <param name="directory">The state directory. Created if it does not exist.</param>
    /// <param name="unlockKey">The unlock key, or null. It decrypts an existing file, or encrypts a new file. Ignored if the existing file
    /// is not encrypted.</param>
    /// <param name="files">The file system. Default: the file system of this machine.</param>
    /// <param name="random">Creates keys. Default: the random number generator of the operating system.</param>
    /// <returns>The keys. Dispose them after the log.</returns>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the file is damaged, or has a newer format. The
    /// message says what to do.</exception>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static ManagerKeys Open(
        string directory,
        UnlockKey? unlockKey = null,
        IBlockFileSystem? files = null,
        IRandomBytes? random = null
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= SystemBlockFileSystem.Instance;
        random ??= SystemRandomBytes.Instance;
        files.CreateDirectory(directory);
        string path = System.IO.Path.Combine(directory, FileName);

        // A crash can leave an incomplete temporary file. It was never used.
        files.Delete(path + TemporarySuffix);
        if (Read(path, unlockKey, files) is { } found)
        {
            return new ManagerKeys(path, found, files, random, readOnly: false);
        }

        var ring = new KeyRing([DataKey.Create(random, [])], unlockKey, 0);
        Replace(files, path, KeyFile.Write(ring, random));
        return new ManagerKeys(path, ring, files, random, readOnly: false);
    }

    /// <summary>Reads the keys of a manager without changing anything. For tools.</summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="unlockKey">The unlock key for a locked manager, or null.</param>
    /// <param name="files">The file system. Default: the file system of this machine.</param>
    /// <returns>The keys, which cannot be changed. Null if there are none.</returns>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the file is damaged, or has a newer
    /// format.</exception>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static ManagerKeys? Inspect(string directory, UnlockKey? unlockKey = null, IBlockFileSystem? files = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= SystemBlockFileSystem.Instance;
        string path = System.IO.Path.Combine(directory, FileName);
        return Read(path, unlockKey, files) is { } found
            ? new ManagerKeys(path, found, files, SystemRandomBytes.Instance, readOnly: true)
            : null;
    }

    /// <summary>
    /// Deletes the keys of a manager, for example after a demotion. First decrypt the private keys: call <see cref="SetUnlockKey"/> with
    /// null, then <see cref="CertificateDirectory.Reprotect"/>. Also delete the log first, because nobody can read it without the keys.
    /// </summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="files">The file system. Default: the file system of this machine.</param>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static void Remove(string directory, IBlockFileSystem? files = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= SystemBlockFileSystem.Instance;
        string path = System.IO.Path.Combine(directory, FileName);
        if (files.Exists(path) || files.Exists(path + TemporarySuffix))
        {
            files.Delete(path);
            files.Delete(path + TemporarySuffix);
            files.SyncDirectory(directory);
        }
    }

    /// <summary>
    /// Starts a change of the data key. New data is encrypted with the new key. Then call <see cref="RaftDisk.Rotate"/> and
    /// <see cref="CertificateDirectory.Reprotect"/>.
    /// </summary>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.ResourceExhausted"/>: the file already contains 64 keys, because earlier
    /// changes did not complete.</exception>
    /// <exception cref="LogIOException">A disk operation failed. The old key stays in use.</exception>
    internal void Rotate()
    {
        lock (_lock)
        {
            KeyRing ring = _ring;
            Save(
                ring.CanAddKey
                    ? ring.WithNewKey(DataKey.Create(_random, ring.Keys))
                    : throw new SwarmException(
                        SwarmErrorCode.ResourceExhausted,
                        $"{ring.Keys.Count} data keys are in use, which is the maximum. "
                            + "Wait until a new snapshot replaces the log entries that use the old keys"
                    )
            );
        }
    }

    /// <summary>
    /// Applies the unlock key of the cluster: locks the manager, unlocks it, or changes the key. Each new unlock key also starts a change
    /// of the data key, as <see cref="Rotate"/> does. A version that is older than the applied version has no effect.
    /// </summary>
    /// <param name="unlockKey">The unlock key of the cluster. Null if managers are not locked.</param>
    /// <param name="version">The version of the cluster object that contains the key.</param>
    /// <returns>True if the unlock key changed.</returns>
    /// <exception cref="LogIOException">A disk operation failed. The file may be encrypted with the old or the new key. Call the method
    /// again.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool SetUnlockKey(UnlockKey? unlockKey, ulong version)
    {
        lock (_lock)
        {
            KeyRing before = _ring;
            if (before.ApplyUnlockKey(unlockKey, version, DataKey.Create(_random, before.Keys)) is not { } next)
            {
                return false;
            }

            Save(next);
            return !Equals(before.UnlockKey, next.UnlockKey);
        }
    }

    /// <summary>
    /// Completes a change of the data key: deletes the data keys that are no longer used. Call it with <see cref="RaftDisk.KeysInUse"/> of
    /// the log. This class already knows which key encrypts the private keys. Keys that are newer than the oldest used key are kept.
    /// </summary>
    /// <param name="inUse">The ids of the keys that the log uses.</param>
    /// <returns>True if only one key is left, so that the change is complete.</returns>
    /// <exception cref="LogIOException">A disk operation failed. No key was deleted.</exception>
    internal bool Retire(IReadOnlyCollection<uint> inUse)
    {
        ArgumentNullException.ThrowIfNull(inUse);
        lock (_lock)
        {
            if (_ring.Retire([.. inUse, _protector.UsedKey]) is { } next)
            {
                Save(next);
            }

            return !IsRotating;
        }
    }

    /// <summary>Deletes the keys from memory. The cipher no longer works after this call.</summary>
    public void Dispose() => _cipher.Dispose();

    private static KeyRing? Read(string path, UnlockKey? unlockKey, IBlockFileSystem files)
    {
        if (!files.Exists(path))
        {
            return null;
        }

        using IBlockFile file = files.Open(path, writable: false);
        byte[] bytes = new byte[(int)Math.Min(file.Length, KeyFile.MaxSize)];
        int read = file.ReadAt(0, bytes);
        return KeyFile.Read(bytes.AsSpan(0, read), path, unlockKey);
    }

    internal static void Replace(IBlockFileSystem files, string path, byte[] content)
    {
        string temporaryPath = path + TemporarySuffix;
        using (IBlockFile file = files.Create(temporaryPath))
        {
            file.WriteAt(0, content);
            file.Flush();
        }

        files.Rename(temporaryPath, path);
        files.SyncDirectory(System.IO.Path.GetDirectoryName(path)!);
    }

    // A new key must be durable before it encrypts data. An old key can be deleted from memory only after it was deleted from the file.
    private void Save(KeyRing ring)
    {
        if (_readOnly)
        {
            throw new InvalidOperationException("These keys are read-only, because they were opened with Inspect.");
        }

        Replace(_files, Path, KeyFile.Write(ring, _random));
        foreach (DataKey key in ring.Keys)
        {
            _cipher.Add(key.Id, key.Material);
        }

        _cipher.Use(ring.Current.Id);
        foreach (DataKey key in _ring.Keys.Where(k => ring.Keys.All(n => n.Id != k.Id)))
        {
            _cipher.Remove(key.Id);
        }

        _ring = ring;
    }
}
