// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using Swarm.Core;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Manages the encryption keys stored in a manager's state directory. Data keys encrypt the log and snapshots. On a locked manager they
/// also encrypt the private keys, and the key file is encrypted with the cluster's unlock key, so the state is unreadable without it.
/// <para>Each change replaces the file atomically. A crash leaves either the old or the new version, and both can decrypt all other files.
/// This type is thread-safe. Methods that change keys block on disk I/O.</para>
/// <para>To rotate keys, call <see cref="Rotate"/> or <see cref="SetUnlockKey"/>, then <see cref="RaftDisk.Rotate"/> and
/// <see cref="CertificateDirectory.Reprotect"/>. Once a snapshot has replaced the old log, call <see cref="Retire"/>.</para>
/// </summary>
public sealed class ManagerKeys : IDisposable
{
    /// <summary>The name of the file in the state directory.</summary>
    internal const string FileName = "manager-keys";

    private const string TemporarySuffix = ".tmp";
#pragma warning disable RS0030 // Keys and nonces must be unpredictable. Tests pass a seeded generator.
    private static readonly Action<Span<byte>> SystemRandom = RandomNumberGenerator.Fill;
#pragma warning restore RS0030

    private readonly Lock _lock = new();
    private readonly IBlockFileSystem _files;
    private readonly Action<Span<byte>> _random;
    private readonly AesGcmLogCipher _cipher;
    private readonly NodeKeyProtector _protector;
    private readonly bool _readOnly;
    private volatile KeyRing _ring;

    private ManagerKeys(string path, KeyRing ring, IBlockFileSystem files, Action<Span<byte>> random, bool readOnly)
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

    /// <summary>Gets the path to the key file.</summary>
    public string Path { get; }

    /// <summary>Gets the log and snapshot cipher to pass to <see cref="RaftDisk.Open"/>.</summary>
    public ILogCipher Cipher => _cipher;

    /// <summary>
    /// Gets the protector that encrypts private keys while the manager is locked. Assign it to
    /// <see cref="CertificateDirectory.Protector"/>.
    /// </summary>
    public IKeyProtector Protector => _protector;

    /// <summary>Gets whether the unlock key is required at the next startup.</summary>
    public bool IsLocked => _ring.IsLocked;

    /// <summary>Gets the unlock key that encrypts the file, or null if the manager is not locked.</summary>
    public UnlockKey? UnlockKey => _ring.UnlockKey;

    /// <summary>Gets the cluster object version of the last applied unlock key, or 0 if none has been applied.</summary>
    public ulong Version => _ring.Version;

    /// <summary>Gets the data key IDs, newest first. The first key encrypts new data.</summary>
    public IReadOnlyList<uint> KeyIds => [.. _ring.Keys.Select(static k => k.Id)];

    /// <summary>Gets whether a data key rotation is in progress. If this is true at startup, call <see cref="RaftDisk.Rotate"/>.</summary>
    public bool IsRotating => _ring.Keys.Count > 1;

    /// <summary>Opens a manager's keys, creating them if they do not exist.</summary>
    /// <param name="directory">The state directory, which is created if necessary.</param>
    /// <param name="unlockKey">
    /// An optional unlock key, used to decrypt an existing file or encrypt a new one. Ignored if the existing file is not encrypted.
    /// </param>
    /// <param name="files">The file system, or null to use the local one.</param>
    /// <param name="random">The random source for new keys, or null to use the operating system's.</param>
    /// <returns>The keys. Dispose them only after the log has been closed.</returns>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the file is corrupt or uses a newer format. The message explains how to recover.
    /// </exception>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static ManagerKeys Open(
        string directory,
        UnlockKey? unlockKey = null,
        IBlockFileSystem? files = null,
        Action<Span<byte>>? random = null
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= IBlockFileSystem.Default;
        random ??= SystemRandom;
        files.CreateDirectory(directory);
        string path = System.IO.Path.Combine(directory, FileName);

        // Discard any partially written temporary file left by a crash.
        files.Delete(path + TemporarySuffix);
        if (Read(path, unlockKey, files) is { } found)
        {
            return new ManagerKeys(path, found, files, random, readOnly: false);
        }

        var ring = new KeyRing([DataKey.Create(random, [])], unlockKey, 0);
        Replace(files, path, KeyFile.Write(ring, random));
        return new ManagerKeys(path, ring, files, random, readOnly: false);
    }

    /// <summary>Opens a manager's keys in read-only mode, for use by tools.</summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="unlockKey">The unlock key for a locked manager, or null.</param>
    /// <param name="files">The file system, or null to use the local one.</param>
    /// <returns>The read-only keys, or null if there is no key file.</returns>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the file is corrupt or uses a newer format.
    /// </exception>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static ManagerKeys? Inspect(string directory, UnlockKey? unlockKey = null, IBlockFileSystem? files = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= IBlockFileSystem.Default;
        string path = System.IO.Path.Combine(directory, FileName);
        return Read(path, unlockKey, files) is { } found ? new ManagerKeys(path, found, files, SystemRandom, readOnly: true) : null;
    }

    /// <summary>
    /// Deletes a manager's keys, for example after a demotion. Before calling this method, decrypt the private keys (call
    /// <see cref="SetUnlockKey"/> with null, then <see cref="CertificateDirectory.Reprotect"/>) and delete the log, which is unreadable
    /// without the keys.
    /// </summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="files">The file system, or null to use the local one.</param>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    public static void Remove(string directory, IBlockFileSystem? files = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        files ??= IBlockFileSystem.Default;
        string path = System.IO.Path.Combine(directory, FileName);
        if (files.Exists(path) || files.Exists(path + TemporarySuffix))
        {
            files.Delete(path);
            files.Delete(path + TemporarySuffix);
            files.SyncDirectory(directory);
        }
    }

    /// <summary>
    /// Starts a rotation, encrypting subsequent data with a new data key. Follow with <see cref="RaftDisk.Rotate"/> and
    /// <see cref="CertificateDirectory.Reprotect"/>.
    /// </summary>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>: the file already holds 64 keys because earlier rotations have not completed.
    /// </exception>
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
                        $"the limit of {ring.Keys.Count} data keys has been reached. "
                            + "Wait for a new snapshot to replace the log entries that use the old keys"
                    )
            );
        }
    }

    /// <summary>
    /// Applies the cluster's unlock key, which locks, unlocks or rekeys the manager. A new unlock key also starts a data key rotation (see
    /// <see cref="Rotate"/>). Versions older than the last one applied are ignored.
    /// </summary>
    /// <param name="unlockKey">The cluster's unlock key, or null if managers are not locked.</param>
    /// <param name="version">The version of the cluster object that contains the key.</param>
    /// <returns>True if the unlock key changed.</returns>
    /// <exception cref="LogIOException">
    /// A disk operation failed, leaving the file encrypted with either the old or the new key. Retry the call.
    /// </exception>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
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
    /// Completes a rotation by deleting the data keys older than the oldest one in use. Pass the log's <see cref="RaftDisk.KeysInUse"/>;
    /// the key that protects the private keys is included automatically.
    /// </summary>
    /// <param name="inUse">The IDs of the keys used by the log.</param>
    /// <returns>True if only one key remains, meaning the rotation is complete.</returns>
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

    /// <summary>Disposes the log cipher and its in-memory keys.</summary>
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

    // Write the file first: a new key must be durable before it is used, and an old key must stay in memory until it is gone from the file.
    private void Save(KeyRing ring)
    {
        if (_readOnly)
        {
            throw new InvalidOperationException("These keys are read-only because they were opened with Inspect.");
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
