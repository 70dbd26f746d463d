// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Lifecycle;

/// <summary>Starts and stops the node's agent and relays its events. Use only on the node's mailbox.</summary>
/// <param name="context">The node context.</param>
/// <param name="managerPart">Runs the local manager.</param>
/// <param name="address">The local manager's addresses.</param>
/// <param name="managers">The other managers.</param>
/// <param name="router">Connects to the managers.</param>
/// <param name="port">Lets gateways and other nodes reach the agent.</param>
/// <param name="report">Receives events on the node's mailbox.</param>
internal sealed class AgentRunner(
    NodeContext context,
    ManagerRunner managerPart,
    ManagerAddress address,
    KnownManagers managers,
    ManagerRouter router,
    DirectPort port,
    Action<NodeLifecycleInput> report
) : IAgentObserver
{
    private const ulong InstanceStream = 4;
    private const int MaxUnknownCount = 4;
    private const int UsualFailures = 3;

    private volatile SwarmAgent? _agent;
    private volatile bool _isLeaving;
    private CertificateRenewer? _renewer;
    private CancellationToken _stopping;

    // The number of NotFound errors from managers since the last session.
    private int _unknownCount;

    // The number of Unavailable errors since the last session. Accessed only on the agent's mailbox.
    private int _unavailableCount;
    private bool _hasHadSession;

    /// <summary>Gets the running or starting agent, or null if there is none. Thread-safe.</summary>
    public SwarmAgent? Agent => _agent;

    /// <summary>Starts the agent, which resumes its stored tasks and connects to a manager in the background.</summary>
    /// <param name="renewer">Receives node and root certificate changes.</param>
    /// <param name="random">The source of random delays.</param>
    /// <param name="isAlone">True to use only the local manager, after a recovery.</param>
    /// <param name="stopping">Canceled when the node stops or leaves, which aborts startup and suppresses further events.</param>
    /// <exception cref="SwarmException">No manager is known, or the stored tasks cannot be read.</exception>
    public async Task<NodeLifecycleInput> StartAsync(
        CertificateRenewer renewer,
        SeededRandom random,
        bool isAlone,
        CancellationToken stopping
    )
    {
        _renewer = renewer;
        _stopping = stopping;

        // A manager can run without knowing any others.
        bool isManager = context.Current.Role == NodeRole.Manager;
        IReadOnlyList<string> others = isAlone && isManager ? [] : await managers.FindAsync(isRequired: !isManager, stopping);
        if (others.Count == 0 && !isManager)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the node belongs to a cluster but has no known managers. Set --join-addr and --join-token (in C#: "
                    + "SwarmNodeOptions.Cluster.JoinAddress and JoinToken)."
            );
        }

        managers.Set(others);
        string? direct = await port.PrepareAsync(isManager, stopping);
        var picker = new ManagerPicker(random.Fork());
        IReadOnlyList<string> first = managerPart.Manager is null ? others : [address.Local];
        foreach (string manager in first)
        {
            // Prefer the first manager, which just accepted this node. During a rollout the others may be gone and would delay the first
            // session.
            bool isPreferred = !context.IsEphemeral || manager == first[0];
            picker.Observe(new ManagerPeer("", manager), isPreferred ? ManagerPicker.ObservationWeight : 0);
        }

        SwarmAgentOptions options = CreateOptions(isManager);
        port.KeepAccess(options);
        options.EngineLabels.Remove(ReportedAddress.DirectLabel);
        if (direct is not null)
        {
            options.EngineLabels[ReportedAddress.DirectLabel] = direct;
        }

        var agent = new SwarmAgent(
            options,
            context.Dependencies.Executors,
            context.Dependencies.Tasks,
            router.CreateAgentConnector(),
            picker,
            context.Dependencies.Mailboxes,
            random.Fork(),
            this,
            context.Dependencies.Loggers.CreateLogger<SwarmAgent>()
        );

        // Assign early, so that a local manager that starts first can pass its address to the agent.
        _agent = agent;
        try
        {
            await agent.StartAsync(stopping);
            return new NodeLifecycleInput.AgentStarted();
        }
        catch
        {
            await StopAsync(endTasks: false);
            throw;
        }
    }

    /// <summary>Stops the agent.</summary>
    /// <param name="endTasks">True to stop the node's tasks as well.</param>
    /// <param name="isLeaving">True if the node will not return to its cluster.</param>
    public async Task StopAsync(bool endTasks, bool isLeaving = false)
    {
        _isLeaving = isLeaving;
        try
        {
            await (_agent?.StopAsync(endTasks) ?? Task.CompletedTask);
            _agent = null;
        }
        finally
        {
            await port.CloseAsync();
        }
    }

    /// <summary>Adds managers that the agent can use.</summary>
    public void AddManagers(IReadOnlyList<string> addresses) => _agent?.AddManagers(addresses);

    void IAgentObserver.OnSessionOpened(string sessionId, string manager)
    {
        _unavailableCount = 0;
        _hasHadSession = true;
        HostingLog.SessionOpened(context.Logger, manager);
        context.Change(state =>
            state with
            {
                SessionManager = manager,
                SessionProblem = "",
                SessionLostAt = null,
                SessionsOpened = state.SessionsOpened + 1,
            }
        );
        Post(() =>
        {
            _unknownCount = 0;
            managers.OnSessionOpened();
            report(new NodeLifecycleInput.SessionOpened());
        });
    }

    void IAgentObserver.OnSessionLost(SwarmException error)
    {
        if (error.Reason == SwarmAgentOptions.NoManagerReason)
        {
            // The only manager is still starting. The agent connects as soon as it is running.
            return;
        }

        SwarmErrorCode code = error.Code;
        string reason = error.Message;
        if (error.Reason == NodeProcesses.CloneReason)
        {
            Post(() => report(new NodeLifecycleInput.RejectedAsCopy()));
        }

        bool isRejected = RpcErrors.IsNodeRemovedError(code, reason, context.Credentials.Current?.NodeId);
        long now = context.Time.GetTimestamp();
        context.Change(state =>
            state with
            {
                SessionManager = "",
                SessionProblem = reason,
                SessionLostAt = state.SessionLostAt ?? now,
                SessionsLost = state.SessionsLost + 1,
            }
        );

        // In a peer cluster, managers leave during every deployment and the agent retries with others, so don't log the first few failures.
        // When all hosts start together, the first attempt can also time out during their election.
        bool isElection = code == SwarmErrorCode.DeadlineExceeded && !_hasHadSession;
        bool isUsual =
            context.Membership.HandsOverVotes && (code == SwarmErrorCode.Unavailable || isElection) && ++_unavailableCount <= UsualFailures;
        if (!isRejected && !isUsual)
        {
            string hint =
                code == SwarmErrorCode.NotFound
                    ? " (the node was removed, or the manager lost its state in a restart. "
                        + "To return to the cluster, the node must rejoin with an empty state directory)"
                    : " (the node retries automatically)";
            HostingLog.SessionLost(context.Logger, code, reason, hint);
        }

        Post(() =>
        {
            // A recovery may have lost this node's join, but a single NotFound could just come from a lagging manager.
            _unknownCount += code == SwarmErrorCode.NotFound ? 1 : 0;
            if (isRejected || (context.IsEphemeral && code == SwarmErrorCode.NotFound && _unknownCount >= MaxUnknownCount))
            {
                report(new NodeLifecycleInput.NodeRejected());
            }

            // A leaderless manager may have been demoted, and all the managers it knew may since have been replaced.
            if (!managerPart.HasLeader)
            {
                managers.OnSessionLost(_stopping);
            }
            else if (code == SwarmErrorCode.DeadlineExceeded)
            {
                // Fall back to the local manager. If the managers have moved, the other known addresses may time out too.
                AddManagers([address.Local]);
            }
        });
    }

    void IAgentObserver.OnExecutorDescribed(string executor, string problem) =>
        context.Change(state => state with { Executors = state.Executors.SetItem(executor, problem) });

    void IAgentObserver.OnNodeChanged(Node node)
    {
        SetOtherCluster(OtherCluster.Find(node.Spec?.Annotations));
        context.Change(state => state with { IsReservedWorker = node.IsReservedWorker() });
        Post(() => _renewer?.OnNodeChanged(node));
    }

    void IAgentObserver.OnRootCaChanged(ByteString rootCaPem) => Post(() => _renewer?.OnRootChanged(rootCaPem));

    void IAgentObserver.OnManagersChanged(IReadOnlyList<WeightedPeer> peers)
    {
        managers.SetMissing(peers);
        Post(() =>
        {
            managers.OnManagersChanged(peers);
            if (managerPart.Manager is not null && !peers.Any(p => address.IsLocalManager(p.Peer?.Addr ?? "")))
            {
                // The other managers don't know this manager's new address yet. Add it so that the agent isn't stranded if their addresses
                // change too.
                AddManagers([address.Local]);
            }
        });
    }

    private void SetOtherCluster(OtherCluster? other)
    {
        OtherCluster? before = context.State.OtherCluster;
        context.Change(state => state with { OtherCluster = other });
        if (other is not null && other.Problem != before?.Problem)
        {
            HostingLog.PeerInOtherCluster(context.Logger, other.Problem);
        }
        else if (other is null && before is not null)
        {
            HostingLog.OtherClusterGone(context.Logger, before.Id);
        }
    }

    // Agent events arrive on the agent's mailbox, but node components may only be modified on the node's.
    private void Post(Action work) =>
        context.Mailbox.Post(() =>
        {
            // Ignore events that arrive after the agent has stopped, since they may be from a cluster that the node has left.
            if (!_stopping.IsCancellationRequested)
            {
                work();
            }
        });

    private SwarmAgentOptions CreateOptions(bool isManager)
    {
        SwarmAgentOptions options = context.Dependencies.Agent;
        options.NodeId = context.Current.NodeId;
        options.TrySleep = context.Quiescence.TrySleep;
        _isLeaving = false;
        options.IsFinalShutdown = () => context.IsEphemeral || _isLeaving || !context.Options.Tasks.KeepIrreplaceable;
        options.ShouldKeepIrreplaceableTasks = () => context.State.KeepsIrreplaceableTasks && !options.IsFinalShutdown();

        // The node may have used a different address in its previous cluster.
        options.EngineLabels.Remove(ReportedAddress.DataPathLabel);
        if (
            isManager
            && options.Networks is not null
            && NodeAddresses.FindManagerAddress(context.Addresses.Advertise, context.Addresses.Listen) is { } own
        )
        {
            // A manager's agent often connects over loopback, an address that other nodes can't use for task traffic.
            options.EngineLabels[ReportedAddress.DataPathLabel] = own;
        }

        options.EngineLabels.Remove(NodeProcesses.ManagerAddressLabel);
        if (context.Options.DesiredManagers is not null && context.Options.Cluster.CanVote)
        {
            options.EngineLabels[NodeProcesses.ManagerAddressLabel] = NodeAddresses.GetOfferedAddress(
                context.Addresses.Advertise,
                context.Addresses.Listen
            );
        }

        options.EngineLabels.Remove(NodeProcesses.PeerLabel);
        if (context.Membership.Label is { } peer)
        {
            options.EngineLabels[NodeProcesses.PeerLabel] = peer;
        }

        // In a peer cluster, the node's peer entry is in either Advertise or Listen.
        options.EngineLabels.Remove(ReportedAddress.AdvertisedLabel);
        string configured =
            context.Addresses.Advertise.Length > 0 || !context.Membership.SelectsAddresses
                ? context.Addresses.Advertise
                : context.Addresses.Listen;

        // A non-voting node has no peer entry, so other nodes use the source address of its manager connection.
        configured = context.Options.Cluster.CanVote ? configured : (context.Configured.Addresses.Advertise ?? "");
        if (IPEndPoint.TryParse(configured, out IPEndPoint? advertised) && !NodeAddresses.IsWildcard(advertised.Address))
        {
            options.EngineLabels[ReportedAddress.AdvertisedLabel] = advertised.Address.ToString();
        }

        // Egress policies on other nodes block these addresses, even if the cluster itself communicates over a private network.
        options.EngineLabels.Remove(ReportedAddress.PublicLabel);
        if (context.Dependencies.Transport is KestrelNodeTransport && context.Dependencies.Network.ListPublic() is { Length: > 0 } exposed)
        {
            options.EngineLabels[ReportedAddress.PublicLabel] = exposed;
        }

        options.Hostname = context.Options.NodeName;
        if (context.Options.Placement.GenericResources.Count > 0)
        {
            options.GenericResources = GenericResourceParser.Parse(context.Options.Placement.GenericResources);
        }

        if (!context.Options.Tasks.AllowExec)
        {
            options.MaxExecs = 0;
        }

        options.TlsInfo = () => context.Credentials.Current?.TlsInfo;
        foreach ((string key, string value) in context.Options.Placement.EngineLabels)
        {
            options.EngineLabels[key] = value;
        }

        if (context.Options.Placement.ReservedFor is { Length: > 0 } reservation)
        {
            options.EngineLabels[ReservedNodes.Label] = reservation;
        }

        if (context.Options.Placement.Rebalance == RebalanceMode.Never)
        {
            options.EngineLabels[RebalanceLabels.Engine] = RebalanceLabels.Never;
        }

        if (context.Addresses.DataPath.Length > 0)
        {
            options.EngineLabels[ReportedAddress.DataPathLabel] = NodeAddresses.FindDataPathAddress(context.Addresses.DataPath);
        }

        options.EngineLabels.Remove(NodeData.Label);
        if (context.KeepsSnapshots && context.Dependencies.Executors.Any(static executor => executor.Data is not null))
        {
            options.EngineLabels[NodeData.Label] = "true";
        }

        var budget = MemoryBudget.Of(context.Dependencies.Mailboxes);
        if (budget.IsLimitedByMemory && budget.Memory is { } memory)
        {
            NodeProcesses.MemoryLabel.Set(options.EngineLabels, memory);
        }

        options.EngineLabels.TryAdd(NodeProcesses.BuildLabel, ApplicationBuild.Id);
        options.EngineLabels[NodeProcesses.VersionLabel] = NodeProcesses.CurrentVersion;
        options.EngineLabels[NodeProcesses.InstanceLabel] =
            $"{new SeededRandom(context.Dependencies.Seed, InstanceStream).NextUInt64():x16}";
        ApplicationLabels.AddPlacementPlugins(options.EngineLabels, context.Dependencies.Manager.PlacementPlugins);

        return options;
    }
}
