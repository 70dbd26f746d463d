// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;
using Swarm.Hosting;
using Swarm.Manager;

namespace Swarm.EngineApi;

/// <summary>
/// Connects the routes with the node of this program. Only a manager can read and change the cluster. Other nodes return Docker's error for
/// their state. Thread-safe.
/// </summary>
/// <param name="node">The node.</param>
internal sealed class ClusterAccess(SwarmNode node)
{
    private readonly Control.ControlClient _control = new(node.Client.Invoker);

    /// <summary>Gets the node. It also creates, joins, unlocks and leaves clusters.</summary>
    public SwarmNode Node => node;

    /// <summary>
    /// Gets a client for the cluster. Use it to read objects and lists. It also reads lists that are larger than a message.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmClient Client
    {
        get
        {
            RequireManager();
            return node.Client;
        }
    }

    /// <summary>
    /// Gets the control API. Use it for changes, because each request contains the version that the client read. Do not convert its errors.
    /// </summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public Control.ControlClient Control
    {
        get
        {
            RequireManager();
            return _control;
        }
    }

    /// <summary>Gets whether this node can read and change the cluster.</summary>
    public bool IsManager => NodeStates.FindProblem(node.Status) is null;

    /// <summary>Gets the manager part of this node. It reads the state of the cluster faster than <see cref="Client"/>.</summary>
    /// <exception cref="EngineApiException">This node is not a manager.</exception>
    public SwarmManager Manager
    {
        get
        {
            RequireManager();
            return node.Manager ?? throw EngineApiException.Unavailable(NodeStates.Starting);
        }
    }

    /// <summary>Checks that this node can read and change the cluster.</summary>
    /// <exception cref="EngineApiException">This node is not a manager. The text says what to do.</exception>
    public void RequireManager()
    {
        if (NodeStates.FindProblem(node.Status) is { } problem)
        {
            throw EngineApiException.Unavailable(problem);
        }
    }
}
