// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Hosts a manager's replicated log: the Raft node, peer connections and member table. Pass it to a <see cref="SwarmManager"/>, which
/// starts it, and dispose it after the manager. This type is thread-safe.
/// </summary>
public sealed class ManagerConsensus : IAsyncDisposable
{
    /// <summary>Recovery instructions for when the missing managers are permanently lost.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string HowToRecover =
        "If they have lost their state, run 'swarmctl cluster recover' on one remaining manager (in C#: SwarmNode.ForceNewClusterAsync)";

    private readonly Mailbox _mailbox;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly ManagerDisk _disk;
    private readonly RaftDiskStorage _storage;
    private readonly bool _isOnlyMember;
    private volatile bool _isStarted;
    private bool _ownsKeys;
    private bool _disposed;
    private bool _isUpdatePending;

    /// <summary>Creates a manager's Raft node.</summary>
    /// <param name="options">The Raft node and connection options.</param>
    /// <param name="disk">The on-disk log. This instance takes ownership of it.</param>
    /// <param name="connector">Connects to other managers with this node's certificate.</param>
    /// <param name="mailboxes">The mailbox factory, which also provides the clock.</param>
    /// <param name="seed">The seed for non-cryptographic random numbers.</param>
    /// <param name="loggers">The logger factory, or null to disable logging.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the log is inconsistent.</exception>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ManagerConsensus(
        ManagerConsensusOptions options,
        ManagerDisk disk,
        IRpcConnector connector,
        IMailboxFactory mailboxes,
        ulong seed,
        ILoggerFactory? loggers = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailboxes);
        options.Validate();
        loggers ??= NullLoggerFactory.Instance;
        _logger = loggers.CreateLogger<ManagerConsensus>();
        LogLosses(disk);

        Options = options;
        Connector = connector;
        Members = disk.Members;
        _isOnlyMember = Members.All.All(m => m.RaftId == disk.Identity.Member);
        _disk = disk;
        _mailbox = mailboxes.Create("consensus");

        var random = new SeededRandom(seed);
        RaftNodeOptions node = CreateNodeOptions(random.NextUInt64(), MemoryBudget.Of(mailboxes));
        RaftWorkQueues workQueues = CreateWorkQueues(mailboxes, node.Core.Id);
        _storage = new RaftDiskStorage(disk.Log, workQueues.Snapshots, workQueues.Storage);
        Transport = CreateTransport(mailboxes, loggers);
        Proposer = new RaftProposer(Members, random.NextUInt64(), loggers.CreateLogger<RaftProposer>());
        Node = new RaftNode(
            node,
            disk.TakeInitial(),
            new RaftNodeDependencies
            {
                Storage = _storage,
                StateMachine = Proposer,
                Transport = Transport,
                Observer = Proposer,
                WorkQueues = workQueues,
                Time = mailboxes.CreateDedicated("raft-clock").Time,
            }
        );
        ConnectParts();
    }

    /// <summary>
    /// Gets or sets a callback that runs in a mailbox after the unlock key protecting the log keys changes. Use it to re-encrypt the node's
    /// private key. Its argument is true if the manager was not locked before.
    /// </summary>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<bool> UnlockKeyChanged { get; set; } = static _ => { };

    /// <summary>
    /// Gets or sets a callback that discovers manager addresses (HOST:PORT) to try, besides those in the log, while there is no leader. It
    /// runs in a mailbox. The default returns no addresses.
    /// </summary>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<CancellationToken, Task<IReadOnlyList<string>>> FindManagers { get; set; } =
        static _ => Task.FromResult<IReadOnlyList<string>>([]);

    /// <summary>Gets this member's Raft ID.</summary>
    public ulong RaftId => Node.Id;

    /// <inheritdoc cref="RaftNode.OldestWriteAge"/>
    public TimeSpan OldestWriteAge => Node.OldestWriteAge;

    /// <summary>Gets the error that stopped the local Raft node, or null if it has not failed.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Exception? Failure => Proposer.Failure;

    /// <summary>Gets the members of the Raft group.</summary>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public RaftMemberTable Members { get; }

    internal RaftNode Node { get; }

    /// <summary>Gets the proposer that connects the store to the replicated log.</summary>
    internal RaftProposer Proposer { get; }

    /// <summary>Sends Raft messages to other members.</summary>
    internal RaftTransport Transport { get; }

    /// <summary>Gets the log encryption keys.</summary>
    internal ManagerKeys Keys => _disk.Keys;

    /// <inheritdoc cref="ManagerDisk.LostManagers"/>
    internal IReadOnlyList<string> LostManagers => _disk.LostManagers;

    /// <summary>Gets whether the Raft node has started. Until then, the leader is unknown.</summary>
    internal bool IsStarted => _isStarted;

    internal ManagerConsensusOptions Options { get; }

    internal ManagerDisk Disk => _disk;

    internal IRpcConnector Connector { get; }

    /// <summary>Creates the replicated log for a new cluster with this manager as its only member.</summary>
    /// <param name="directory">The directory for the log and its keys.</param>
    /// <param name="cluster">The bootstrap data for the new cluster.</param>
    /// <param name="address">This manager's advertised address, as HOST:PORT.</param>
    /// <param name="connector">Connects to other managers with this node's certificate.</param>
    /// <param name="mailboxes">The mailbox factory, which also provides the clock.</param>
    /// <param name="seed">The seed for non-cryptographic random numbers.</param>
    /// <returns>The new replicated log.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the directory already contains manager state. Unavailable: a disk operation failed.
    /// </exception>
    public static ManagerConsensus CreateCluster(
        ManagerStateDirectory directory,
        ClusterBootstrap cluster,
        string address,
        IRpcConnector connector,
        IMailboxFactory mailboxes,
        ulong seed
    )
    {
        ArgumentNullException.ThrowIfNull(directory);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailboxes);
        if (directory.HasState)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{directory.Path} already contains manager state. Use an empty directory. "
                    + "To restart a manager, use SwarmNode from Swarm.Hosting."
            );
        }

        var member = new RaftMember
        {
            RaftId = 1,
            NodeId = cluster.Node.NodeId,
            Addr = address,
        };
        ManagerKeys keys = directory.OpenKeys(unlockKey: null);
        ManagerDisk? disk = null;
        try
        {
            disk = directory.CreateCluster(keys, cluster.ClusterId, member);
            return new ManagerConsensus(new ManagerConsensusOptions(), disk, connector, mailboxes, seed) { _ownsKeys = true };
        }
        catch
        {
            disk?.Dispose();
            keys.Dispose();
            throw;
        }
    }

    /// <summary>Registers an action that runs when <see cref="Failure"/> is set. It must stop the manager immediately.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void OnFailure(Action action) => Proposer.HasFailed += (_, _) => action();

    /// <summary>Steps down if this manager is the leader, triggering an election that it may win again.</summary>
    public void StepDown() => Node.StepDown(Node.Term);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        Members.Changed -= OnMembersChanged;
        await Node.DisposeAsync();
        await Transport.DisposeAsync();
        await _mailbox.InvokeAsync(static () => true);
        _disk.Dispose();
        if (_ownsKeys)
        {
            Keys.Dispose();
        }
    }

    /// <summary>Creates the gRPC services that other members call.</summary>
    internal IReadOnlyList<ServerServiceDefinition> Bind() => new RaftReceiver(Members, Transport, () => _disposed ? null : Node).Bind();

    /// <summary>
    /// Called once the Raft node has started. Starts an election if this is the only member, and resumes any interrupted key rotation.
    /// </summary>
    internal void OnStarted()
    {
        _isStarted = true;

        // The previous run may have stopped before recording which implementation each member runs.
        ProbeUnknownMembers();
        if (_isOnlyMember)
        {
            Node.Campaign();
        }

        if (Keys.IsRotating)
        {
            _storage.BeginRotation();
        }
    }

    /// <summary>Handles an unlock key change and rotates the log's data key.</summary>
    internal void OnUnlockKey(UnlockKeyChange change)
    {
        UnlockKeyChanged(!change.WasLocked && change.IsLocked);
        _storage.BeginRotation();
    }

    /// <summary>Deletes any old data keys that only the previous state backup needed. Thread-safe.</summary>
    internal void OnBackupChanged()
    {
        if (Keys.IsRotating)
        {
            _mailbox.Post(RetireKeys);
        }
    }

    /// <summary>
    /// Applies the Raft settings from the cluster spec, clamping values that are too large. A snapshot interval of 0 falls back to the
    /// local setting.
    /// </summary>
    internal void OnRaftConfig(RaftConfig config)
    {
        ulong entries = config.SnapshotInterval == 0 ? (ulong)Options.Node.SnapshotEntries : config.SnapshotInterval;
        Node.SetSnapshotLimits((long)Math.Min(entries, long.MaxValue), (long)Math.Min(config.LogEntriesForSlowFollowers, long.MaxValue));
        _disk.Log.KeepOldSnapshots = (int)Math.Min(config.KeepOldSnapshots, RaftDiskOptions.MaxKeepOldSnapshots);
    }

    // Disk I/O blocks, so it gets dedicated threads, except in tests and simulations, which must schedule all work through mailboxes.
    private static RaftWorkQueues CreateWorkQueues(IMailboxFactory mailboxes, ulong member)
    {
        if (mailboxes is not ThreadPoolMailboxFactory)
        {
            return MailboxWorkQueue.CreateAll(mailboxes);
        }

        var threads = RaftWorkQueues.CreateDedicated(member);
        var deciding = new MailboxWorkQueue(mailboxes.CreateDedicated("raft"));
        var applying = new MailboxWorkQueue(mailboxes.CreateDedicated("raft-apply"));
        return new RaftWorkQueues(deciding, threads.Storage, applying, threads.Snapshots)
        {
            DispatchListeners = DedicatedThread.PostMeasurement,
        };
    }

    private void LogLosses(ManagerDisk disk)
    {
        foreach (string loss in disk.Losses)
        {
            ConsensusLog.LogDataLost(_logger, loss);
        }

        if (disk.RepairReason.Length > 0)
        {
            ConsensusLog.LogCorrupted(_logger, disk.RepairReason);
        }
    }

    private RaftTransport CreateTransport(IMailboxFactory mailboxes, ILoggerFactory loggers) =>
        new(
            Members,
            Connector,
            mailboxes.CreateDedicated("raft-peers"),
            mailboxes.Create("raft-snapshots"),
            loggers.CreateLogger<RaftTransport>()
        );

    private void ConnectParts()
    {
        Transport.Attach(Node);
        Proposer.Attach(Node);
        _storage.SnapshotRequired += (_, _) => Node.TakeSnapshot();
        _storage.RotationCompleted += (_, _) => _mailbox.Post(RetireKeys);
        Members.Changed += OnMembersChanged;
    }

    private RaftNodeOptions CreateNodeOptions(ulong seed, MemoryBudget space)
    {
        RaftNodeOptions node = Options.Node;
        node.Group = "managers";
        node.Core.Id = _disk.Identity.Member;
        node.Core.Seed = seed;
        node.Core.ForwardProposals = false;
        node.Core.FastElections = true;
        node.TickInterval = GetTickInterval();
        if (space.IsLimitedByMemory)
        {
            // Log entries since the last snapshot are also held in memory.
            node.SnapshotBytes = Math.Min(node.SnapshotBytes, space.Bytes / 2);
            node.KeepBytes = Math.Min(node.KeepBytes, space.Bytes / 8);
            node.MaxLogBytes = Math.Min(node.MaxLogBytes, (space.Bytes / 2) + (space.Bytes / 8));

            // Entries in flight to an unresponsive follower stay in memory even after a snapshot.
            node.Core.MaxInflightBytes = Math.Min(node.Core.MaxInflightBytes, space.Bytes / 8);
        }

        return node;
    }

    private TimeSpan GetTickInterval()
    {
        if (Options.Node.Core.ReadMode == ReadMode.Lease)
        {
            // Lease reads are correct only if all members use the same tick interval.
            return Options.TickInterval;
        }

        ulong self = _disk.Identity.Member;
        IReadOnlyDictionary<ulong, RaftPeerKind> kinds = Members.Kinds;
        return Members.All.All(m => m.RaftId == self || kinds.GetValueOrDefault(m.RaftId) == RaftPeerKind.Native)
            ? Options.TickInterval
            : ManagerConsensusOptions.SwarmKitTickInterval;
    }

    private void OnMembersChanged(object? sender, EventArgs e)
    {
        Transport.PeersChanged();
        lock (_gate)
        {
            if (_isUpdatePending)
            {
                return;
            }

            _isUpdatePending = true;
        }

        _mailbox.Post(UpdateMembers);
    }

    private void UpdateMembers()
    {
        lock (_gate)
        {
            _isUpdatePending = false;
        }

        if (_disposed)
        {
            return;
        }

        ProbeUnknownMembers();
        Node.SetTickInterval(GetTickInterval());
        try
        {
            _disk.SaveMembers();
        }
        catch (LogIOException reason)
        {
            // Not fatal: membership is also recorded in the log, and peer kinds are detected again on the next contact.
            ConsensusLog.SaveMembersFailed(_logger, reason.Message);
        }
    }

    // The tick interval depends on which implementation each member runs. Probe for it now, because followers only talk to each other
    // during elections and a member without a log sends nothing.
    private void ProbeUnknownMembers()
    {
        foreach (RaftMember unknown in Members.All.Where(m => m.RaftId != RaftId && Members.Find(m.RaftId)?.Kind == RaftPeerKind.Unknown))
        {
            _ = Transport.IsHealthyAsync(unknown.RaftId);
        }
    }

    private void RetireKeys()
    {
        try
        {
            // The log's keys are unknown until it has completed a rotation.
            if (!_disposed && _storage.KeysInUse is { Count: > 0 } logKeys)
            {
                uint backupKey = _disk.Backup?.ReadKeyId(Keys.Cipher) ?? 0;
                Keys.Retire([.. logKeys, backupKey]);
            }
        }
        catch (LogIOException reason)
        {
            ConsensusLog.KeysNotRetired(_logger, reason.Message);
        }
    }
}
