// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>
/// A node's state directory, locked for exclusive use by this instance. Not thread-safe. It contains:
/// <list type="bullet">
/// <item><c>certificates/</c>: the node's credentials.</item>
/// <item><c>managers</c>: one address per line.</item>
/// <item><c>port</c>: the automatically chosen port, if any.</item>
/// <item><c>addresses</c>: the addresses in use, if they differ from the options.</item>
/// <item><c>feature-*</c>: host feature state.</item>
/// <item><c>copy/</c>: backups for repairing the files above, which no other node has.</item>
/// <item><c>owner</c>: the application and host environment that use the directory.</item>
/// <item><c>tasks.db</c>: agent data.</item>
/// <item><c>tasks.db.layers/</c>: the snapshots that this node holds.</item>
/// <item><c>gateway</c>: a gateway's latest routes and certificates.</item>
/// <item>Executor data.</item>
/// </list>
/// </summary>
/// <remarks>
/// If this instance created the directory and nothing was stored in it, <see cref="Dispose"/> deletes it so that a failed start leaves
/// nothing behind.
/// </remarks>
internal sealed class NodeStateDirectory : INodeIdentityStore, IDisposable
{
    // Other users may traverse the directory but not list it, because tasks that run as another user have subdirectories here.
    private const UnixFileMode TraverseOnly = UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    // A DNS name can list far more peers than a cluster has managers.
    private const int MaxAddresses = 4096;
    private const string FeaturePrefix = "feature-";
    private const string LockName = "lock";
    private const string ServiceDirectory = "/var/lib/swarmd";
    private const string InUseReason = "state-directory-in-use";

    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromMilliseconds(100);

    // The paths that this process has locked.
    private static readonly ConcurrentDictionary<string, NodeStateDirectory> Open = new(StringComparer.Ordinal);

    private readonly FileStream _lock;
    private readonly DirectoryLock _directoryLock;
    private readonly bool _isCreated;
    private readonly MirroredCertificates _certificates;
    private readonly MirroredTextFiles _lines;

    /// <summary>Opens a state directory, creating it if necessary.</summary>
    /// <param name="path">The path of the directory.</param>
    /// <param name="issuer">Reads the stored certificates.</param>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the directory cannot be created, is not writable, or is in use by another node.
    /// </exception>
    public NodeStateDirectory(string path, CertificateIssuer issuer)
        : this(path, issuer, NullLogger.Instance) { }

    internal NodeStateDirectory(string path, CertificateIssuer issuer, ILogger logger, string? owner = null, string? previousOwner = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        Path = System.IO.Path.GetFullPath(path);
        var guard = new StateDirectoryGuard(path, owner, previousOwner);
        if (guard.FindProblem("Swarm__StateDirectory (in swarmd: --state-dir)", "Swarm__Storage__PreviousOwner") is { } problem)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem);
        }

        _isCreated = !Directory.Exists(Path);
        try
        {
            PrivateFiles.CreateDirectory(Path, TraverseOnly);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot create the state directory {Path}: {e.Message.TrimEnd('.')}. Set a different --state-dir DIR (in C#: "
                    + "SwarmNodeOptions.StateDirectory), or change the permissions.",
                e
            );
        }

        _lock = Lock(Path, out _directoryLock);
        guard.Claim();
        _certificates = new MirroredCertificates(File("certificates"), File("copy/certificates"), issuer, logger);
        _lines = new MirroredTextFiles(Path, File("copy"), logger);
        Open[Path] = this;
    }

    /// <summary>Gets the absolute path of the directory.</summary>
    public string Path { get; }

    /// <summary>Gets whether this is a temporary directory, because the application was stopped while it waited for the real one.</summary>
    internal bool IsPlaceholder { get; private init; }

    internal string GatewayFile => File("gateway");

    /// <summary>Gets the path of a file in the directory.</summary>
    /// <param name="name">The name of the file.</param>
    /// <returns>The absolute path.</returns>
    public string File(string name) => System.IO.Path.Combine(Path, name);

    /// <inheritdoc/>
    public NodeCredentials? Load(JoinToken? expected) => _certificates.Load(expected);

    /// <inheritdoc/>
    public void Save(NodeCredentials credentials) => _certificates.Save(credentials);

    /// <inheritdoc/>
    public IKeyProtector? Protector
    {
        get => _certificates.Protector;
        set => _certificates.Protector = value;
    }

    /// <inheritdoc/>
    public void Reprotect() => _certificates.Reprotect();

    /// <inheritdoc/>
    public void RemoveRootKey() => _certificates.RemoveRootKey();

    /// <inheritdoc/>
    public CertificateKeyPair? LoadRoot() => _certificates.LoadRoot();

    /// <inheritdoc/>
    public void SaveRoot(CertificateKeyPair root) => _certificates.SaveRoot(root);

    /// <inheritdoc/>
    public IReadOnlyList<string> LoadManagers() => [.. _lines.Read("managers").Where(static l => l.Length > 0).Take(MaxAddresses)];

    /// <inheritdoc/>
    public void SaveManagers(IReadOnlyList<string> addresses) => _lines.Write("managers", addresses.Take(MaxAddresses));

    /// <inheritdoc/>
    public int LoadPort() =>
        _lines.Read("port") is [var text] && ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            ? port
            : 0;

    /// <inheritdoc/>
    public void SavePort(int port) => _lines.Write("port", [port.ToString(CultureInfo.InvariantCulture)]);

    /// <inheritdoc/>
    public EffectiveAddresses? LoadAddresses() =>
        _lines.Read("addresses") is [var listen, var advertise, var dataPath, ..]
            ? new EffectiveAddresses(listen, advertise, dataPath)
            : null;

    /// <inheritdoc/>
    public void SaveAddresses(EffectiveAddresses? addresses)
    {
        if (addresses is null)
        {
            _lines.Delete("addresses");
        }
        else
        {
            _lines.Write("addresses", [addresses.Listen, addresses.Advertise, addresses.DataPath]);
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> LoadFeatureState(string name) => _lines.Read(FeaturePrefix + name);

    /// <inheritdoc/>
    public void SaveFeatureState(string name, IReadOnlyList<string> lines) => _lines.Write(FeaturePrefix + name, lines);

    /// <inheritdoc/>
    public void Clear()
    {
        _certificates.Clear();
        foreach (string name in (string[])["managers", "port", "addresses", "gateway", .. _lines.FindNames(FeaturePrefix)])
        {
            _lines.Delete(name);
        }
    }

    /// <summary>
    /// Unlocks the directory, and deletes it if this instance created it and it holds only lock files and empty directories.
    /// </summary>
    public void Dispose()
    {
        if (_isCreated && _lock.CanRead)
        {
            RemoveUnused();
        }

        Open.TryRemove(KeyValuePair.Create(Path, this));
        _directoryLock.Dispose();
        if (IsPlaceholder && Directory.Exists(Path))
        {
            Directory.Delete(Path, recursive: true);
        }
    }

    /// <summary>
    /// Opens the directory, blocking while another process holds the lock. IIS and other tools start a new process before the old one
    /// exits.
    /// </summary>
    /// <exception cref="SwarmException">
    /// The directory cannot be opened, or is still locked after <see cref="NodeStorageOptions.LockTimeout"/>.
    /// </exception>
    internal static NodeStateDirectory OpenWhenFree(
        SwarmNodeOptions options,
        string? owner,
        CertificateIssuer issuer,
        ILogger logger,
        CancellationToken stop
    )
    {
        for (TimeSpan waited = TimeSpan.Zero; ; waited += LockRetryDelay)
        {
            try
            {
                return new NodeStateDirectory(options.StateDirectory, issuer, logger, owner, options.Storage.PreviousOwner);
            }
            catch (SwarmException e) when (e.Reason == InUseReason && waited < options.Storage.LockTimeout)
            {
                if (waited == TimeSpan.Zero)
                {
                    HostingLog.DirectoryInUse(logger, options.StateDirectory, GoDuration.Describe(options.Storage.LockTimeout));
                }
            }

            if (stop.IsCancellationRequested)
            {
                // The host cannot exit cleanly if creating a service throws. The node will not start, so any empty directory will do.
                return new NodeStateDirectory(Directory.CreateTempSubdirectory("swarm-").FullName, issuer, logger) { IsPlaceholder = true };
            }

#pragma warning disable RS0030 // Dependency injection creates its services synchronously.
            Thread.Sleep(LockRetryDelay);
#pragma warning restore RS0030
        }
    }

    // The caller must hold the directory lock, so that no other node can start using it.
    private void RemoveUnused()
    {
        try
        {
            string[] markers = [.. StateDirectoryGuard.FileNames.Select(File)];
            IEnumerable<string> files = Directory.EnumerateFiles(Path, "*", SearchOption.AllDirectories).Except(markers);
            if (files.Any(static f => System.IO.Path.GetFileName(f) != LockName))
            {
                return;
            }

            Array.ForEach(markers, System.IO.File.Delete);
            foreach (string directory in Directory.GetDirectories(Path))
            {
                Directory.Delete(directory, recursive: true);
            }

            SafeFile.DeleteLocked(_lock, File(LockName));
            Directory.Delete(Path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Best effort: only empty directories are left behind.
        }
    }

    private static FileStream Lock(string path, out DirectoryLock directory)
    {
        try
        {
            FileStream file = SafeFile.OpenLocked(System.IO.Path.Combine(path, LockName), FileMode.OpenOrCreate);
            directory = new DirectoryLock(path, file);
            return file;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the current user cannot write to the state directory {path}. Set a different --state-dir DIR (in C#: "
                    + "SwarmNodeOptions.StateDirectory), or change the permissions.",
                e
            );
        }
        catch (IOException e) when (!SafeFile.IsLockedByOther(e))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"cannot use the state directory {path}: {e.Message.TrimEnd('.')}",
                e
            );
        }
        catch (IOException e) when (Open.ContainsKey(path))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the state directory {path} is in use by another node in this process. "
                    + "In a test, for example with WebApplicationFactory, call services.UseSwarmTestNode() from the Swarm.Testing package. "
                    + "Otherwise, set a different SwarmNodeOptions.StateDirectory.",
                e
            );
        }
        catch (IOException e)
        {
            string example = path == ServiceDirectory ? ", for example with 'systemctl stop swarmd'" : "";
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the state directory {path} is in use by another node. "
                    + $"Stop that node{example}, or set a different --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory).",
                e
            )
            {
                Reason = InUseReason,
            };
        }
    }
}
