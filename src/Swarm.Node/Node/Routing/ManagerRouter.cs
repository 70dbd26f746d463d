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
/// Selects the manager for each call of this host. The manager in this process comes first, because it needs no TLS and forwards calls to the
/// leader. Without a leader, the other managers take turns. Thread-safe, and independent of the node's mailbox.
/// </summary>
#pragma warning disable CA1001 // CloseAsync disposes the connections.
internal sealed partial class ManagerRouter(NodeContext context, ManagerRunner own, ManagerAddress address, KnownManagers managers)
#pragma warning restore CA1001
{
    private volatile ClusterConnection? _others;

    /// <summary>Gets the calls of the application to the control API. They fail while the node does not run.</summary>
    public CallInvoker ControlApi => field ??= new RoutingCallInvoker((_, _) => SelectControlApi());

    /// <summary>Gets the calls to the other managers, also while the node stops. Null if there are none.</summary>
    public CallInvoker? Others => managers.Others.Count > 0 ? _others?.Invoker : null;

    /// <summary>Gets the managers to call for a certificate.</summary>
    /// <remarks>The manager of the current session is reachable. The other addresses can be old, or belong to former managers.</remarks>
    public IReadOnlyList<string> ForCertificates =>
        !own.HasLeader && context.State.SessionManager is { Length: > 0 } manager && !(own.IsDemoted && address.IsOwn(manager))
            ? [manager]
            : Candidates;

    private IReadOnlyList<string> Candidates => own.HasLeader || managers.Others is not { Count: > 0 } others ? [address.Local] : others;

    /// <summary>Allows calls to other managers, with the certificate of the node in its current cluster.</summary>
    public void Open() => _others = new ClusterConnection(context.CreateConnector(), () => managers.Others);

    /// <summary>Closes the connections to other managers.</summary>
    public async ValueTask CloseAsync()
    {
        await (Interlocked.Exchange(ref _others, null)?.DisposeAsync() ?? ValueTask.CompletedTask);
        await CloseSharedAsync(Volatile.Read(ref _shared));
    }

    /// <summary>Creates the connector of the agent, which selects its managers by SwarmKit's rules.</summary>
    public IRpcConnector CreateAgentConnector() =>
        new AgentConnector(
            new OwnAddressConnector(
                context.Dependencies.HasVitalSession ? context.CreateVitalConnector() : context.CreateConnector(),
                address
            ),
            address,
            own
        );

    /// <summary>Connects to a manager that can reach the leader.</summary>
    /// <param name="failures">The number of failed attempts. With several managers, another number selects another manager.</param>
    /// <param name="isVital">True if the calls must not need the thread pool.</param>
    /// <exception cref="SwarmException">Unavailable: the node has failed, or does not belong to a cluster now.</exception>
    public IRpcConnection Connect(int failures, bool isVital)
    {
        if (context.State.UnhandledError.Length > 0)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node has failed. Restart the application");
        }

        if (context.Credentials.Current is not { } credentials)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node does not belong to a cluster");
        }

        // A call over TLS could not end the lease of the former process.
        bool isAlone = !context.Membership.ExpectsOthers && credentials.Role == NodeRole.Manager && managers.Others.Count == 0;
        if ((isAlone || own.HasLeader) && ConnectToOwn(isVital) is { } inProcess)
        {
            return inProcess;
        }

        if (isAlone)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the manager of this node does not run, and the node knows no other one");
        }

        IReadOnlyList<string> candidates = Candidates;
        return ConnectToOther(candidates[failures % candidates.Count], isVital);
    }

    /// <summary>
    /// Opens vital connections to managers that <see cref="Connect"/> did not select. Together they cover two remote managers, so one lost
    /// manager cannot hold up a hedged request.
    /// </summary>
    public IReadOnlyList<IRpcConnection> ConnectToAlternatives(int failures)
    {
        if (managers.Others is not { Count: > 0 } others)
        {
            return [];
        }

        int first = failures % others.Count;
        string[] pair = [others[first], others[(first + (others.Count / 2)) % others.Count]];
        return [.. pair.Distinct().Skip(own.HasLeader ? 0 : 1).Select(other => ConnectToOther(other, isVital: true))];
    }

    /// <summary>Connects to one manager, also if it has no leader.</summary>
    /// <param name="manager">Its address. Empty for the manager in this process.</param>
    /// <exception cref="SwarmException">Unavailable: the node does not belong to a cluster, or its manager does not run.</exception>
    public IRpcConnection ConnectTo(string manager)
    {
        if (context.Credentials.Current is null)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the node does not belong to a cluster");
        }

        return manager.Length > 0
            ? context.CreateConnector().Connect(manager, SwarmRoleNames.Manager)
            : own.ConnectInProcess(isVital: false)
                ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the manager of this node does not run");
    }

    /// <summary>Checks whether <see cref="Connect"/> would now select a better manager, or none.</summary>
    public bool IsOutdated(IRpcConnection connection)
    {
        if (connection is not Route route)
        {
            throw new ArgumentException("Pass a connection that Connect or ConnectToAlternatives returned.", nameof(connection));
        }

        (_, SwarmManager? used, string? nodeId, _) = route;
        if (nodeId != context.Credentials.Current?.NodeId)
        {
            // The host has joined again, but an open connection keeps the identity of its former node.
            return true;
        }

        // A node that has failed renews no lease, so its work stops and moves.
        return context.State.UnhandledError.Length > 0 || (own.HasLeader ? used != own.Manager : used is not null && own.IsDemoted);
    }

    private Route ConnectToOther(string manager, bool isVital)
    {
        IRpcConnector connector = isVital ? context.CreateVitalConnector() : context.CreateConnector();
        return new Route(connector.Connect(manager, SwarmRoleNames.Manager), Own: null, context.Credentials.Current?.NodeId, manager);
    }

    private Route? ConnectToOwn(bool isVital) =>
        own.Manager is { } manager && own.ConnectInProcess(isVital) is { } connection
            ? new Route(connection, manager, context.Credentials.Current?.NodeId, "the manager on this host")
            : null;

    // The other managers accept the calls of a worker only if the cluster allows them. Only a peer keeps its rights after its demotion.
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

        throw new SwarmException(
            SwarmErrorCode.Unavailable,
            "the node is not running, so it cannot send requests to the cluster. Start the host first, or wait for ApplicationStarted. "
                + "If the host is stopping, end the program without more requests"
        );
    }

    private sealed record Route(IRpcConnection Connection, SwarmManager? Own, string? NodeId, string Name) : IRpcConnection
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
            IRpcConnection? inProcess = ownAddress.IsOwn(address) ? own.ConnectInProcess(isVital: true) : null;
            return inProcess ?? network.Connect(address, serverName);
        }
    }
}
