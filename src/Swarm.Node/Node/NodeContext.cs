// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// State and services shared by a node's components. Use only on the node's mailbox, except for members marked thread-safe.
/// </summary>
internal sealed class NodeContext
{
    private static readonly TimeSpan TemporaryValidity = TimeSpan.FromDays(3650);

    private readonly TaskCompletionSource _needsOthers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeLifecycleState _state;
    private volatile SwarmNodeOptions _options;
    private volatile Membership _membership;
    private volatile NodeCredentialsSource _credentials = new();

    public NodeContext(SwarmNodeOptions options, SwarmNodeDependencies dependencies)
    {
        Configured = options.Copy();
        _options = Configured;
        _state = new NodeLifecycleState
        {
            Addresses = EffectiveAddresses.Of(options),
            StopsTasks = options.Tasks.StopOnShutdown,
            KeepsIrreplaceableTasks = options.Tasks.KeepIrreplaceable,
        };
        Dependencies = dependencies;
        CriticalFeatureMethods = dependencies.Manager.GetCriticalMethods();
        Logger = dependencies.Loggers.CreateLogger<SwarmNode>();
        Mailbox = dependencies.Mailboxes.Create("node");
        Enroller = new NodeEnroller(dependencies.Transport, dependencies.Issuer, dependencies.Mailboxes.Time, Logger);
        UnlockKey = options.Storage.UnlockKey ?? "";
        ForcesNewCluster = options.Recovery.ForceNewCluster;
        dependencies.Manager.UseExternalCas(() => Credentials.Current);
        _membership = Membership.Of(this);
        Discovery = dependencies.Discovery ?? _membership.Discovery;
        IsEphemeral = _membership.IsEphemeral;
        ConfiguredMembership = _membership;
    }

    /// <summary>Gets the state of the node. Thread-safe.</summary>
    public NodeLifecycleState State => Volatile.Read(ref _state);

    /// <summary>Gets the addresses that the node uses. Thread-safe.</summary>
    public EffectiveAddresses Addresses => State.Addresses;

    /// <summary>Gets the manager discovery provider, or null if there is none.</summary>
    public IManagerDiscovery? Discovery { get; }

    /// <summary>Gets whether the state directory is deleted with this host. Always false without peers. Thread-safe.</summary>
    public bool IsEphemeral { get; }

    /// <summary>
    /// Gets whether snapshots on this node last as long as its cluster. That includes a disposable host whose cluster is its own, as in CI.
    /// </summary>
    public bool KeepsSnapshots =>
        !IsEphemeral
        && !Dependencies.Storage.RefusesDurableState
        && (Options.Storage.IsEphemeral != true || Membership.Entry == Lifecycle.EntryKind.Create);

    /// <summary>Gets the manager's control socket path, or an empty string if it has none. Thread-safe.</summary>
    public string ControlSocket
    {
        get
        {
            string configured = Options.Addresses.ControlSocket ?? "";
            if (
                configured.Length > 0
                || !IsEphemeral
                || !OperatingSystem.IsLinux()
                || Dependencies.Identity is not NodeStateDirectory directory
            )
            {
                return configured;
            }

            string path = Path.Combine(directory.Path, "swarm.sock");
            return System.Text.Encoding.UTF8.GetByteCount(path) <= SwarmNodeOptions.MaxSocketPath ? path : "";
        }
    }

    /// <summary>Gets the options that the node used to enter its current cluster. Never mutated, so thread-safe.</summary>
    public SwarmNodeOptions Options => _options;

    /// <summary>Gets the options as configured by the application. Never mutated, so thread-safe.</summary>
    public SwarmNodeOptions Configured { get; }

    /// <summary>Gets whether to stop the tasks when the node stops. Thread-safe.</summary>
    public bool StopsTasks => State.StopsTasks || IsEphemeral;

    public SwarmNodeDependencies Dependencies { get; }

    /// <summary>Gets the feature methods that this node calls and serves over links. Thread-safe.</summary>
    public IReadOnlyList<string> CriticalFeatureMethods { get; }

    public ILogger Logger { get; }

    public Mailbox Mailbox { get; }

    public NodeEnroller Enroller { get; }

    /// <summary>Gets the object that lets an idle single node stop its timers. Thread-safe.</summary>
    public Quiescence Quiescence { get; } = new();

    public TimeProvider Time => Mailbox.Time;

    /// <summary>Gets the node's credentials for its current cluster. Thread-safe.</summary>
    public NodeCredentialsSource Credentials => _credentials;

    /// <summary>Gets or sets the membership strategy for the current cluster. May be read from any thread.</summary>
    public Membership Membership
    {
        get => _membership;
        set => _membership = value;
    }

    /// <summary>Gets or sets the managers' unlock key, or an empty string if there is none.</summary>
    public string UnlockKey { get; set; }

    /// <summary>Gets or sets what the host's features store in the cluster and cannot recreate. Set before the node starts.</summary>
    public IReadOnlyList<string> DurableState { get; set; } = [];

    /// <summary>Gets or sets whether the next manager start forces a new single-manager cluster.</summary>
    public bool ForcesNewCluster { get; set; }

    /// <summary>Gets the current credentials of the node.</summary>
    /// <exception cref="InvalidOperationException">The node does not belong to a cluster.</exception>
    public NodeCredentials Current => Credentials.Current ?? throw new InvalidOperationException("the node does not belong to a cluster");

    /// <summary>Gets a task that completes on the first call to <see cref="ReportWait"/>. Thread-safe.</summary>
    public Task NeedsOthers => _needsOthers.Task;

    /// <summary>
    /// Gets whether to keep waiting for the cluster. A configured join waits because machines start in any order, whereas an explicit API
    /// call needs a prompt result.
    /// </summary>
    public bool WaitsForCluster => !Options.Cluster.IsOptional && Membership.JoinToken == (Options.Cluster.JoinToken ?? "");

    /// <summary>Gets whether this is a reserved worker. Until a manager says so, the node's own option decides. Thread-safe.</summary>
    public bool IsReservedWorker =>
        State.IsReservedWorker ?? (!string.IsNullOrEmpty(Options.Placement.ReservedFor) && Credentials.Current?.Role != NodeRole.Manager);

    /// <summary>Gets whether the node enters a cluster because its options say so, rather than because of an API call.</summary>
    public bool HasConfiguredMembership => Membership == ConfiguredMembership;

    private Membership ConfiguredMembership { get; }

    /// <summary>Atomically updates the state. For use by lifecycle code only. Thread-safe.</summary>
    /// <param name="change">The update function. It must be pure, because it may run more than once.</param>
    /// <returns>False if the function returned the same instance.</returns>
    public bool Change(Func<NodeLifecycleState, NodeLifecycleState> change) => ImmutableInterlocked.Update(ref _state, change);

    /// <summary>Reports that startup is waiting on other machines, which lets a web application start its server in the meantime.</summary>
    /// <param name="reason">A one-line description for the health check.</param>
    public void ReportWait(string reason)
    {
        Change(state => state with { WaitReason = reason });
        _needsOthers.TrySetResult();
    }

    /// <summary>Creates a connector that authenticates with the node's certificate.</summary>
    public IRpcConnector CreateConnector() => Dependencies.Transport.CreateConnector(RpcTrust.Mutual(Credentials));

    /// <summary>Creates a connector whose Raft, session and feature calls do not depend on the thread pool. Thread-safe.</summary>
    public IRpcConnector CreateCriticalConnector() =>
        Dependencies.Transport.CreateCriticalConnector(RpcTrust.Mutual(Credentials), Dependencies.Mailboxes, CriticalFeatureMethods);

    /// <summary>Creates a throwaway certificate with which a node without a cluster can accept TLS connections. It grants nothing.</summary>
    public NodeCredentialsSource CreateTemporaryCredentials()
    {
        DateTimeOffset now = Time.GetUtcNow();
        string id = Dependencies.Ids.NewId();
        return new(ClusterCa.Create(Dependencies.Issuer, now).IssueCredentials(id, NodeRole.Manager, id, TemporaryValidity, now));
    }

    /// <summary>Gets the first certificate from one of the managers, and saves the new identity.</summary>
    /// <exception cref="SwarmException">The node cannot join. The message says why.</exception>
    public async Task<NodeCredentials> JoinAsync(IReadOnlyList<string> managers, JoinOptions join, CancellationToken cancellationToken)
    {
        int next = 0;
        string called = "";
        List<string> responding = [.. managers];
        join.ReservedFor = Options.Placement.ReservedFor ?? "";
        join.AddressCount = managers.Count;
        join.CallFailed += _ => responding.Remove(called);
        NodeCredentials joined = await Enroller.JoinAsync(() => called = managers[next++ % managers.Count], join, cancellationToken);

        // Omit managers that failed, since they may be gone for good and would delay the first session.
        Dependencies.Identity.SaveManagers([.. responding.Prepend(called).Distinct()]);
        Dependencies.Identity.Save(joined);
        HostingLog.Joined(Logger, joined.Organization, joined.Role, joined.NodeId);
        return joined;
    }

    /// <summary>Builds the options for the next time the node enters a cluster.</summary>
    /// <param name="configure">Changes a copy of the current options.</param>
    /// <returns>The new options, to be applied with <see cref="UseOptions"/>.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public SwarmNodeOptions CreateOptions(Action<ClusterEntryOptions> configure)
    {
        SwarmNodeOptions options = _options.Copy();
        var entry = new ClusterEntryOptions { Availability = options.Placement.Availability, NewCluster = options.NewCluster };
        (entry.Listen, entry.Advertise, entry.DataPath) = Addresses;
        configure(entry);
        options.Addresses.Listen = entry.Listen;
        options.Addresses.Advertise = entry.Advertise;
        options.Addresses.DataPath = entry.DataPath;
        options.Placement.Availability = entry.Availability;
        options.Validate();
        return options.Copy();
    }

    /// <summary>Switches to the given options and their addresses.</summary>
    public void UseOptions(SwarmNodeOptions options)
    {
        _options = options;
        UseAddresses(EffectiveAddresses.Of(options));
    }

    public void UseAddresses(EffectiveAddresses addresses) => Change(state => state with { Addresses = addresses });

    /// <summary>Saves the addresses used to enter a cluster, so that they survive a restart.</summary>
    /// <exception cref="SwarmException">The addresses cannot be saved.</exception>
    public void SaveAddresses(EffectiveAddresses addresses) =>
        Dependencies.Identity.SaveAddresses(
            Membership.SelectsAddresses || addresses == EffectiveAddresses.Of(Configured) ? null : addresses
        );

    /// <summary>Restores the addresses that the node used to enter its cluster.</summary>
    public void RestoreAddresses() => UseAddresses(Dependencies.Identity.LoadAddresses() ?? Addresses);

    /// <summary>Reverts to the configured options, so that the node reselects its addresses and rejoins its peers.</summary>
    public void ResetOptions()
    {
        UseOptions(Configured);
        if (_credentials.Current is null && ConfiguredMembership.RejoinsAutomatically && !Membership.RejoinsAutomatically)
        {
            Membership = ConfiguredMembership.Restart();
        }
    }

    /// <summary>Clears all cluster-specific state after the node leaves.</summary>
    public void ForgetCluster()
    {
        _credentials = new NodeCredentialsSource();
        Change(static state => state with { WaitReason = "" });
        UseOptions(Configured);
        ForcesNewCluster = false;
        UnlockKey = "";
        Membership = new TokenMembership(this, [], "");
    }
}
