// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Routes this host's calls to a manager. Prefers the in-process manager, which needs no TLS and forwards to the leader. If it has no
/// leader, the others are tried round-robin. Thread-safe and independent of the node's mailbox.
/// </summary>
#pragma warning disable CA1001 // CloseAsync disposes the connections.
internal sealed partial class ManagerRouter(NodeContext context, ManagerRunner own, ManagerAddress address, KnownManagers managers)
    : IRpcConnector
#pragma warning restore CA1001
{
    private volatile ClusterConnection? _others;

    /// <summary>Gets the invoker for the application's control API calls, which fail while the node is not running.</summary>
    public CallInvoker ControlApi => field ??= new RoutingCallInvoker((_, _) => SelectControlApi());

    /// <summary>Gets an invoker for the other managers, or null if there are none. Remains usable during shutdown.</summary>
    public CallInvoker? Others => managers.Others.Count > 0 ? _others?.Invoker : null;

    /// <summary>Gets the managers to call for a certificate.</summary>
    /// <remarks>
    /// Without a local route to the leader, prefers the current session's manager, which is known to be reachable. Other addresses may be
    /// stale.
    /// </remarks>
    public IReadOnlyList<string> ForCertificates =>
        !own.HasLeader && context.State.SessionManager is { Length: > 0 } manager && !(own.IsDemoted && address.IsLocalManager(manager))
            ? [manager]
            : Candidates;

    private IReadOnlyList<string> Candidates => own.HasLeader || managers.Others is not { Count: > 0 } others ? [address.Local] : others;

    /// <summary>Enables calls to other managers using the node's current credentials.</summary>
    public void Open() => _others = new ClusterConnection(context.CreateConnector(), () => managers.Others);

    /// <summary>Closes the connections to other managers.</summary>
    public async ValueTask CloseAsync()
    {
        await (Interlocked.Exchange(ref _others, null)?.DisposeAsync() ?? ValueTask.CompletedTask);
        await CloseSharedAsync(Volatile.Read(ref _shared));
    }

    /// <summary>Creates the connector for the agent, which picks managers using SwarmKit's rules.</summary>
    public IRpcConnector CreateAgentConnector() =>
        new AgentConnector(
            new LocalRedirectConnector(
                context.Dependencies.UsesLinkForSession ? context.CreateCriticalConnector() : context.CreateConnector(),
                address
            ),
            address,
            own
        );

    /// <summary>Connects to a manager that can reach the leader.</summary>
    /// <param name="failures">The number of failed attempts, used to rotate through the managers.</param>
    /// <param name="isCritical">True if the calls must not depend on the thread pool.</param>
    /// <exception cref="SwarmException">Unavailable: the node has failed or is not currently in a cluster.</exception>
    public IRpcConnection Connect(int failures, bool isCritical)
    {
        if (context.State.UnhandledError.Length > 0)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node has failed. Restart the application");
        }

        if (context.Credentials.Current is not { } credentials)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node does not belong to a cluster");
        }

        // A standalone manager must be called in-process, because a TLS call could not release the previous process's lease.
        bool isAlone = !context.Membership.ExpectsOthers && credentials.Role == NodeRole.Manager && managers.Others.Count == 0;
        if ((isAlone || own.HasLeader) && ConnectToLocal(isCritical) is { } inProcess)
        {
            return inProcess;
        }

        if (isAlone)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this node's manager is not running, and no other manager is known");
        }

        IReadOnlyList<string> candidates = Candidates;
        return ConnectToOther(candidates[failures % candidates.Count], isCritical);
    }

    /// <summary>
    /// Opens dedicated-thread connections to managers that <see cref="Connect"/> did not select. Together they cover two remote managers,
    /// so one lost manager cannot hold up a hedged request.
    /// </summary>
    public IReadOnlyList<IRpcConnection> ConnectToAlternatives(int failures)
    {
        if (managers.Others is not { Count: > 0 } others)
        {
            return [];
        }

        int first = failures % others.Count;
        string[] pair = [others[first], others[(first + (others.Count / 2)) % others.Count]];
        return [.. pair.Distinct().Skip(own.HasLeader ? 0 : 1).Select(other => ConnectToOther(other, isCritical: true))];
    }

    // The node's credentials are replaced when it enters another cluster.
    IRpcConnection IRpcConnector.Connect(string address, string serverName) => context.CreateConnector().Connect(address, serverName);

    /// <summary>Connects to a specific manager, even if it has no leader.</summary>
    /// <param name="manager">The manager's address, or empty for the in-process manager.</param>
    /// <exception cref="SwarmException">Unavailable: the node is not in a cluster, or the local manager is not running.</exception>
    public IRpcConnection ConnectTo(string manager)
    {
        if (context.Credentials.Current is null)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node does not belong to a cluster");
        }

        return manager.Length > 0
            ? context.CreateConnector().Connect(manager, SwarmRoleNames.Manager)
            : own.ConnectInProcess(isCritical: false)
                ?? throw new SwarmException(SwarmErrorCode.Unavailable, "this node's manager is not running");
    }

    /// <summary>Checks whether <see cref="Connect"/> would now select a better manager, or none.</summary>
    public bool IsOutdated(IRpcConnection connection)
    {
        if (connection is not Route route)
        {
            throw new ArgumentException("Pass a connection returned by Connect or ConnectToAlternatives.", nameof(connection));
        }

        (_, SwarmManager? used, string? nodeId, _) = route;
        if (nodeId != context.Credentials.Current?.NodeId)
        {
            // The host rejoined as a new node, but the connection still has the old identity.
            return true;
        }

        // A failed node must stop renewing leases, so that its work moves elsewhere.
        return context.State.UnhandledError.Length > 0 || (own.HasLeader ? used != own.Manager : used is not null && own.IsDemoted);
    }

    private Route ConnectToOther(string manager, bool isCritical)
    {
        IRpcConnector connector = isCritical ? context.CreateCriticalConnector() : context.CreateConnector();
        return new Route(
            connector.Connect(manager, SwarmRoleNames.Manager),
            LocalManager: null,
            context.Credentials.Current?.NodeId,
            manager
        );
    }

    private Route? ConnectToLocal(bool isCritical) =>
        own.Manager is { } manager && own.ConnectInProcess(isCritical) is { } connection
            ? new Route(connection, manager, context.Credentials.Current?.NodeId, "the manager on this host")
            : null;

    // Remote managers accept a worker's calls only if the cluster allows it, and only peers keep that permission after demotion.
    private CallInvoker SelectControlApi()
    {
        if (own.ControlApi is { } ownInvoker && !(context.Membership.TrustsWorkers && own.IsDemoted))
        {
            return ownInvoker;
        }

        if (context.State.Phase == SwarmNodePhase.Running && Others is { } otherInvoker)
        {
            return otherInvoker;
        }

        // A web server accepts requests in the meantime, so the client retries.
        if (context.State.Phase == SwarmNodePhase.Starting)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node is still starting. Its log says what it is waiting for")
            {
                Reason = RetryProtocol.NodeStartingReason,
            };
        }

        throw new SwarmException(
            SwarmErrorCode.Unavailable,
            "the node is not running, so it cannot send requests to the cluster. Start the host first, or wait for ApplicationStarted. "
                + "If the host is stopping, exit without sending more requests"
        );
    }

    private sealed record Route(IRpcConnection Connection, SwarmManager? LocalManager, string? NodeId, string Name) : IRpcConnection
    {
        public CallInvoker Invoker => Connection.Invoker;

        public int Generation => Connection.Generation;

        public ValueTask DisposeAsync() => Connection.DisposeAsync();

        public override string ToString() => Name;
    }

    private sealed class AgentConnector(IRpcConnector network, ManagerAddress ownAddress, ManagerRunner own) : IRpcConnector
    {
        public IRpcConnection Connect(string address, string serverName)
        {
            IRpcConnection? inProcess = ownAddress.IsLocalManager(address) ? own.ConnectInProcess(isCritical: true) : null;
            return inProcess ?? network.Connect(address, serverName);
        }
    }
}
