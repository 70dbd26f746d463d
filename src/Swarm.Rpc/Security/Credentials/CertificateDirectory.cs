// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Rpc;

/// <summary>
/// The directory in which a node stores its certificate, its key and the root certificate. The file names are the same as in SwarmKit.
/// </summary>
/// <remarks>
/// Files have mode 0600 and are replaced atomically by writing a temporary file, flushing it to disk and renaming it. If a crash interrupts
/// a save, the next load either completes or ignores it. Only one process may use the directory. Not thread-safe.
/// </remarks>
public sealed class CertificateDirectory
{
    /// <summary>The file name of the root certificates.</summary>
    internal const string RootFile = "swarm-root-ca.crt";

    /// <summary>The file name of the root key. Only managers have this file.</summary>
    internal const string RootKeyFile = "swarm-root-ca.key";

    /// <summary>The file name of the node certificate.</summary>
    public const string CertificateFile = "swarm-node.crt";

    /// <summary>The file name of the node key.</summary>
    public const string KeyFile = "swarm-node.key";

    // Digests of previous root certificates, one per line, so that a node can still start with its original join token.
    private const string FormerRootsFile = "swarm-former-roots";
    private const int MaxFormerRoots = 100;

    private const int MaxFileSize = 1024 * 1024;
    private readonly CertificateIssuer _issuer;

    /// <summary>Initializes a new instance without accessing the file system.</summary>
    /// <param name="path">The directory path. The directory is created with mode 0700 on first save.</param>
    /// <param name="issuer">The issuer used to parse certificates.</param>
    public CertificateDirectory(string path, CertificateIssuer issuer)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        Path = System.IO.Path.GetFullPath(path);
        _issuer = issuer;
    }

    /// <summary>Gets the absolute path of the directory.</summary>
    public string Path { get; }

    /// <summary>
    /// Gets or sets the protector that encrypts a locked manager's private keys. The default is null, which leaves keys protected only by
    /// file permissions. Keys not stored in the form the protector requires are rewritten on the next load.
    /// </summary>
    public IKeyProtector? Protector { get; set; }

    /// <summary>Gets whether the stored node key is encrypted. An encrypted key can only be read with a <see cref="Protector"/>.</summary>
    /// <exception cref="SwarmException">PermissionDenied or FailedPrecondition: the key file cannot be read.</exception>
    internal bool IsKeyEncrypted => Read(KeyFile) is { } key && EncryptedKeyPem.IsEncrypted(key);

    /// <summary>Reads the credentials.</summary>
    /// <param name="expected">
    /// The join token the node was started with, or null. It must match the cluster's current or a previous root certificate.
    /// </param>
    /// <returns>The credentials, or null if none are stored.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: files are corrupt or missing, or the token is for a different cluster. PermissionDenied: the current user cannot
    /// read the files.
    /// </exception>
    public NodeCredentials? Load(JoinToken? expected = null)
    {
        ByteString? certificate = Read(CertificateFile);
        ByteString? key = ReadKey(KeyFile, out bool isCurrent);
        ByteString? root = Read(RootFile);
        if (Read(CertificateFile + SafeFile.NewSuffix) is not null)
        {
            (certificate, key, root) = FinishInterruptedSave(certificate, key, root);
        }

        // Either nothing was ever saved, or the first save crashed before all of its files were written.
        if (certificate is null && key is null)
        {
            return null;
        }

        if (certificate is null || key is null || root is null)
        {
            string missing;
            if (certificate is null)
            {
                missing = CertificateFile;
            }
            else if (key is null)
            {
                missing = KeyFile;
            }
            else
            {
                missing = RootFile;
            }

            throw CreateCorruptionError($"the file {missing} is missing");
        }

        if (_issuer.FindCorruption(root, certificate) is { } corruption)
        {
            throw CreateCorruptionError(corruption);
        }

        if (expected is not null && !expected.Matches(root) && !ReadFormerRoots().Contains(expected.RootDigest))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the state directory {Path} belongs to a different cluster than the join token. "
                    + "To join the new cluster, stop the node and run 'swarmd leave --force' with the same options, "
                    + "or use an empty directory."
            );
        }

        NodeCredentials credentials;
        try
        {
            credentials = NodeCredentials.Create(_issuer, new CertificateKeyPair(certificate, key), root);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.InvalidArgument)
        {
            throw CreateCorruptionError(e.Message, e);
        }

        if (!isCurrent)
        {
            Rewrite(KeyFile, key);
        }

        return credentials;
    }

    /// <summary>
    /// Rewrites the private keys using the current <see cref="Protector"/>. Call this after locking or unlocking the manager or changing
    /// its unlock key. If a crash interrupts the rewrite, the next load completes it.
    /// </summary>
    /// <exception cref="SwarmException">See <see cref="Load"/> and <see cref="Save"/>.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Reprotect()
    {
        _ = Load();
        _ = LoadRoot();
        Guard("write", () =>
        {
            // Temporary files from an interrupted write may contain unencrypted keys, and are no longer needed after a load.
            foreach (string name in new[] { KeyFile, RootKeyFile })
            {
                System.IO.File.Delete(File(name) + SafeFile.NewSuffix);
            }
        });
    }

    /// <summary>Writes the credentials atomically.</summary>
    /// <exception cref="SwarmException">
    /// PermissionDenied: the current user cannot write to the directory. FailedPrecondition: another I/O error occurred.
    /// </exception>
    public void Save(NodeCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        Guard("write", () =>
        {
            MakeDirectory();
            RecordFormerRoot(credentials.RootPem);
            SafeFile.WriteNew(File(KeyFile), Protect(credentials.Pair.KeyPem).Span);
            SafeFile.WriteNew(File(RootFile), credentials.RootPem.Span);
            SafeFile.WriteNew(File(CertificateFile), credentials.Pair.CertificatePem.Span);
            PrivateFiles.SyncDirectory(Path);
            CommitNewFiles();
        });
    }

    /// <summary>Writes the root certificate and its key. Only managers may call this method.</summary>
    /// <param name="root">The root certificate and its key.</param>
    /// <exception cref="SwarmException">The directory is not writable.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void SaveRoot(CertificateKeyPair root) => Guard("write", () =>
        {
            MakeDirectory();
            foreach ((string name, ByteString content) in new[] { (RootKeyFile, Protect(root.KeyPem)), (RootFile, root.CertificatePem) })
            {
                SafeFile.WriteNew(File(name), content.Span);
                SafeFile.ReplaceWithNew(File(name));
            }

            PrivateFiles.SyncDirectory(Path);
        });

    /// <summary>Reads the root certificate and its key.</summary>
    /// <returns>The root certificate and its key, or null if no root key is stored.</returns>
    /// <exception cref="SwarmException">The files are corrupt or unreadable.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public CertificateKeyPair? LoadRoot()
    {
        ByteString? key = ReadKey(RootKeyFile, out bool isCurrent);
        if (key is null)
        {
            return null;
        }

        ByteString root = Read(RootFile) ?? throw CreateCorruptionError($"the file {RootFile} is missing");
        if (_issuer.FindCorruption(root, null) is { } corruption)
        {
            throw CreateCorruptionError(corruption);
        }

        if (!_issuer.MatchesKey(root, key))
        {
            throw CreateCorruptionError($"{RootKeyFile} does not match {RootFile}");
        }

        if (!isCurrent)
        {
            Rewrite(RootKeyFile, key);
        }

        return new CertificateKeyPair(root, key);
    }

    /// <summary>Deletes the root key. Called when a manager is demoted.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void RemoveRootKey() => Guard("write", () =>
        {
            if (Directory.Exists(Path))
            {
                System.IO.File.Delete(File(RootKeyFile));
                System.IO.File.Delete(File(RootKeyFile) + SafeFile.NewSuffix);
            }
        });

    /// <summary>Deletes all files that <see cref="Save"/> and <see cref="SaveRoot"/> wrote.</summary>
    public void Clear() => Guard("write", () =>
        {
            if (!Directory.Exists(Path))
            {
                return;
            }

            foreach (string name in new[] { CertificateFile, KeyFile, RootKeyFile, RootFile, FormerRootsFile })
            {
                System.IO.File.Delete(File(name));
                System.IO.File.Delete(File(name) + SafeFile.NewSuffix);
            }
        });

    // Save flushes all three new files before renaming any. If the key and certificate don't match, the new certificate is therefore still
    // on disk and the save can be completed. If nothing was renamed, the old pair still matches.
    private (ByteString? Certificate, ByteString? Key, ByteString? Root) FinishInterruptedSave(
        ByteString? certificate,
        ByteString? key,
        ByteString? root
    )
    {
        if (certificate is not null && key is not null && _issuer.MatchesKey(certificate, key))
        {
            return (certificate, key, root);
        }

        ByteString? newCertificate = Read(CertificateFile + SafeFile.NewSuffix);
        ByteString? newKey = ReadKey(KeyFile + SafeFile.NewSuffix, out _) ?? key;
        if (newCertificate is null || newKey is null || !_issuer.MatchesKey(newCertificate, newKey))
        {
            return (certificate, key, root);
        }

        Guard("write", CommitNewFiles);
        return (Read(CertificateFile), ReadKey(KeyFile, out _), Read(RootFile));
    }

    private string[] ReadFormerRoots() => (Read(FormerRootsFile)?.ToStringUtf8() ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private void RecordFormerRoot(ByteString next)
    {
        if (Read(RootFile) is not { } root || root.Equals(next))
        {
            return;
        }

        string digest = JoinToken.DigestOf(root);
        if (!ReadFormerRoots().Contains(digest))
        {
            string[] digests = [.. ReadFormerRoots().TakeLast(MaxFormerRoots - 1), digest];
            SafeFile.WriteNew(File(FormerRootsFile), ByteString.CopyFromUtf8(string.Join('\n', digests)).Span);
            SafeFile.ReplaceWithNew(File(FormerRootsFile));
        }
    }

    private ByteString Protect(ByteString keyPem) => Protector?.Protect(keyPem) ?? keyPem;

    private ByteString? ReadKey(string name, out bool isCurrent)
    {
        isCurrent = true;
        if (Read(name) is not { } stored)
        {
            return null;
        }

        if (Protector is { } protector)
        {
            return protector.Unprotect(stored, out isCurrent);
        }

        return !EncryptedKeyPem.IsEncrypted(stored)
            ? stored
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the key in {File(name)} is encrypted because this node is a locked manager. "
                    + "Start it with its unlock key (--unlock-key SWMKEY-1-…, in C#: "
                    + "SwarmNodeOptions.Storage.UnlockKey) and the file that contains its encrypted keys."
            );
    }

    private void Rewrite(string name, ByteString keyPem) => Guard("write", () =>
        {
            SafeFile.WriteNew(File(name), Protect(keyPem).Span);
            SafeFile.ReplaceWithNew(File(name));
            PrivateFiles.SyncDirectory(Path);
        });

    private void CommitNewFiles()
    {
        SafeFile.ReplaceWithNew(File(KeyFile));
        SafeFile.ReplaceWithNew(File(RootFile));
        SafeFile.ReplaceWithNew(File(CertificateFile));
        PrivateFiles.SyncDirectory(Path);
    }

    private string File(string name) => System.IO.Path.Combine(Path, name);

    private void MakeDirectory() => PrivateFiles.CreateDirectory(Path);

    private ByteString? Read(string name)
    {
        string path = File(name);
        ByteString? content = null;
        Guard("read", () =>
        {
            if (!System.IO.File.Exists(path))
            {
                return;
            }

            if (new FileInfo(path).Length > MaxFileSize)
            {
                throw CreateCorruptionError($"the file {name} is larger than {MaxFileSize} bytes");
            }

            content = ByteString.CopyFrom(System.IO.File.ReadAllBytes(path));
        });
        return content;
    }

    private void Guard(string verb, Action work)
    {
        try
        {
            work();
        }
        catch (UnauthorizedAccessException e)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"the current user cannot {verb} the state directory {Path}: {e.Message}",
                e
            );
        }
        catch (IOException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot {verb} the state directory {Path}: {e.Message}", e);
        }
    }

    private SwarmException CreateCorruptionError(string what, Exception? cause = null) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"the certificates in {Path} are corrupt: {what}. Restore the files. "
                + "If other managers are running, you can instead back up the directory, empty it, and rejoin.",
            cause
        );
}
