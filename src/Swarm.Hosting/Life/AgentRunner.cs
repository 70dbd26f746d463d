// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Core;
using Swarm.Orchestration;
using Swarm.Rpc;
using Swarm.Specs;

namespace Swarm.Hosting.Life;

/// <summary>Starts and stops the agent of a node. Used only in the node's mailbox.</summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="address">The addresses of this node's manager part.</param>
/// <param name="managers">The other managers.</param>
/// <param name="observer">Receives the events of the agent, in the agent's mailbox.</param>
internal sealed class AgentRunner(NodeContext context, ManagerAddress address, KnownManagers managers, IAgentObserver observer)
{
    private volatile SwarmAgent? _agent;
    private volatile bool _hasManagers;

    /// <summary>
    /// Gets whether the agent knows a manager. False while the only manager, which is the manager part of this node, is still starting.
    /// Thread-safe.
    /// </summary>
    public bool HasManagers => _hasManagers;

    /// <summary>Gets the number of tasks on the node by state. Empty while the agent does not run. Thread-safe.</summary>
    public IReadOnlyDictionary<TaskState, int> TaskCounts => _agent?.TaskCounts ?? ImmutableDictionary<TaskState, int>.Empty;

    /// <summary>Gets why the node cannot run new tasks. Empty if there is no problem, or if the agent does not run. Thread-safe.</summary>
    public string Problem => _agent?.Problem ?? "";

    /// <summary>Starts the agent. It continues the stored tasks, and connects to a manager later.</summary>
    /// <param name="getLocalManager">Returns the address of the running manager part. Null if there is none yet.</param>
    /// <param name="random">The source of random delays.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="SwarmException">The node knows no manager, or the stored tasks cannot be read.</exception>
    public async Task StartAsync(Func<string?> getLocalManager, SeededRandom random, CancellationToken cancellationToken)
    {
        // A manager needs no other manager.
        bool isManager = context.Current.Role == NodeRole.Manager;
        IReadOnlyList<string> others = await managers.FindAsync(isRequired: !isManager, cancellationToken);
        if (others.Count == 0 && !isManager)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the node belongs to a cluster but knows no manager. "
                    + "Set --join-addr and --join-token (in C#: SwarmNodeOptions.JoinAddress and JoinToken).");
        }

        managers.Set(others);
        var picker = new ManagerPicker(random.Fork());
        IReadOnlyList<string> first = getLocalManager() is { } local ? [local] : others;
        _hasManagers = first.Count > 0;
        foreach (string manager in first)
        {
            picker.Observe(new ManagerPeer("", manager), ManagerPicker.ObservationWeight);
        }

        var agent = new SwarmAgent(
            CreateOptions(isManager),
            context.Dependencies.Executors,
            context.Dependencies.Tasks,
            new OwnAddressConnector(context.CreateConnector(), address),
            picker,
            context.Dependencies.Mailboxes,
            random.Fork(),
            observer,
            context.Dependencies.Loggers.CreateLogger<SwarmAgent>());

        // The manager part can start before the agent has started. The agent then needs its address.
        _agent = agent;
        try
        {
            await agent.StartAsync(cancellationToken);
        }
        catch
        {
            await StopAsync(endTasks: false);
            throw;
        }
    }

    /// <summary>Stops the agent.</summary>
    /// <param name="endTasks">True to stop the tasks of the node.</param>
    public async Task StopAsync(bool endTasks)
    {
        if (_agent is { } agent)
        {
            await agent.StopAsync(endTasks);
            _agent = null;
        }
    }

    /// <summary>Adds managers that the agent can use.</summary>
    public void AddManagers(IReadOnlyList<string> addresses)
    {
        _hasManagers |= addresses.Count > 0;
        _agent?.AddManagers(addresses);
    }

    /// <summary>Connects again with the new certificate.</summary>
    public void ReopenSession() => _agent?.ReopenSession();

    private SwarmAgentOptions CreateOptions(bool isManager)
    {
        SwarmAgentOptions options = context.Dependencies.Agent;
        options.NodeId = context.Current.NodeId;

        // The node can have had another address in its previous cluster.
        options.EngineLabels.Remove(DataPath.AddressLabel);
        if (isManager && options.Networks is not null
            && NodeAddresses.FindManagerAddress(context.Options.Advertise, context.Options.Listen) is { } own)
        {
            // The agent of a manager connects to the manager on its own machine, often with a loopback address. Other nodes cannot send
            // traffic between tasks there.
            options.EngineLabels[DataPath.AddressLabel] = own;
        }

        options.Hostname = context.Options.NodeName;
        if (context.Options.GenericResources.Count > 0)
        {
            options.GenericResources = NodeResourceText.Parse(context.Options.GenericResources);
        }

        if (!context.Options.AllowExec)
        {
            options.MaxExecs = 0;
        }

        options.TlsInfo = () => context.Credentials.Current?.TlsInfo;
        foreach ((string key, string value) in context.Options.EngineLabels)
        {
            options.EngineLabels[key] = value;
        }

        if (context.Options.DataPathAddress.Length > 0)
        {
            options.EngineLabels[DataPath.AddressLabel] = NodeAddresses.FindDataPathAddress(context.Options.DataPathAddress);
        }

        options.EngineLabels[NodeVersions.Label] = NodeVersions.Current;
        PlacementPluginReport.AddTo(options.EngineLabels, context.Dependencies.Manager.PlacementPlugins);

        return options;
    }
}
