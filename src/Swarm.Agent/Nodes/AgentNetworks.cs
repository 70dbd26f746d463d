// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Agent.Nodes;

/// <summary>
/// Connects the networks of the node with the managers. If a call fails, the error is logged and the agent continues. No method waits long
/// for networks that do not respond. Runs only in the agent's mailbox. The code of the networks runs in another mailbox, because it can
/// block.
/// </summary>
internal sealed partial class AgentNetworks
{
    // Null if the node has no networks.
    private readonly PluginCalls<INodeNetworks>? _networks;

    private readonly TimeSpan _timeout;
    private readonly Mailbox _mailbox;
    private readonly LatestValue<NodeDescription> _description;
    private NodeDescription? _last;
    private int _reconciling;
    private Task _configured = Task.CompletedTask;

    /// <summary>Creates the object.</summary>
    /// <param name="options">The options. Without networks, all methods of this class do nothing.</param>
    /// <param name="mailbox">The mailbox of the agent.</param>
    /// <param name="networksMailbox">Runs the code of the networks.</param>
    /// <param name="logger">Receives errors.</param>
    internal AgentNetworks(SwarmAgentOptions options, Mailbox mailbox, Mailbox networksMailbox, ILogger logger)
    {
        _networks = options.Networks is { } networks
            ? new(networks, networksMailbox, mailbox.Time, (what, reason) => LogFailed(logger, what, reason))
            : null;
        _timeout = options.RpcTimeout;
        _mailbox = mailbox;
        _description = new LatestValue<NodeDescription>(ReadDescriptionAsync);
    }

    /// <summary>Called when the networks have removed the connections of old tasks.</summary>
    internal Action OnReconciled { get; init; } = static () => { };

    /// <summary>
    /// Gets whether tasks can use the networks. False while the networks remove the connections of old tasks, because they could also
    /// remove new ones.
    /// </summary>
    internal bool IsReady => _reconciling == 0;

    /// <summary>The reason why the networks could not describe themselves. Empty if they could. Any thread can read it.</summary>
    internal string Problem { get; private set; } = "";

    /// <summary>Describes what the networks add to the node. After an error, <see cref="Problem"/> has the reason.</summary>
    /// <param name="limit">Ends the wait for the networks. Then their previous description is used.</param>
    /// <returns>The description. Empty if the agent has no networks. Null if they have not described themselves yet.</returns>
    internal Task<NodeDescription?> DescribeAsync(CancellationToken limit) =>
        _networks is null ? Task.FromResult<NodeDescription?>(new NodeDescription()) : _description.GetAsync(limit);

    /// <summary>Removes the connections of unknown tasks.</summary>
    /// <param name="knownTaskIds">The ids of all tasks that the agent knows. Null if it does not know its tasks yet.</param>
    /// <param name="stopping">Cancelled when the agent stops.</param>
    /// <returns>
    /// Completes when they are removed, or after <see cref="SwarmAgentOptions.RpcTimeout"/>. Then <see cref="IsReady"/> is false.
    /// </returns>
    internal Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken stopping) =>
        LimitedWait.ForAllAsync([RemoveUnknownAsync(knownTaskIds, stopping)], _timeout, _mailbox.Time);

    internal void NodeChanged(Node node) =>
        Change("apply the settings of the node", (networks, token) => networks.ConfigureAsync(node, token));

    internal void KeysChanged(IReadOnlyList<EncryptionKey> keys) =>
        Change("apply the network keys", (networks, token) => networks.SetKeysAsync(keys, token));

    internal void ManagersChanged(IReadOnlyList<WeightedPeer> managers) =>
        Change("apply the list of managers", (networks, token) =>
            networks.SetManagersAsync(
                [.. managers.Where(static m => m.Peer is { Addr.Length: > 0 }).Select(static m => m.Peer.Addr)],
                token
            )
        );

    /// <summary>Waits until the networks have processed the changes sent so far.</summary>
    /// <returns>Completes at the latest <see cref="SwarmAgentOptions.RpcTimeout"/> after the last change.</returns>
    internal Task WhenConfiguredAsync() => _configured;

    /// <summary>Reads the content of the networks until the session ends. Errors do not end the session.</summary>
    internal void Follow(SessionConnection connection)
    {
        // Starts in a separate mailbox turn. Then the settings of the node, which the session has just received, are already in the queue.
        if (_networks is not null)
        {
            _mailbox.Post(() => FollowWhenConfiguredAsync(connection));
        }
    }

    private async Task<NodeDescription?> ReadDescriptionAsync()
    {
        string problem = await CallAsync(
            "describe the node",
            async (networks, token) => _last = await networks.DescribeAsync(token),
            _timeout
        );
        Problem = problem.Length == 0 ? "" : $"the networks of the node do not work: {problem}";
        return _last;
    }

    private async Task RemoveUnknownAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken stopping)
    {
        _reconciling++;
        await CallAsync(
            "remove connections of old tasks",
            (networks, _) => networks.ReconcileAsync(knownTaskIds, stopping),
            Timeout.InfiniteTimeSpan
        );
        _reconciling--;
        OnReconciled();
    }

    private void Change(string what, Func<INodeNetworks, CancellationToken, Task> call)
    {
        if (_networks is not null)
        {
            _networks.Change(what, call, _timeout);
            _configured = LimitedWait.ForAllAsync([_networks.Changes], _timeout, _mailbox.Time);
        }
    }

    private async Task FollowWhenConfiguredAsync(SessionConnection connection)
    {
        await _networks!.Changes;
        if (!connection.Closed.IsCancellationRequested)
        {
            await CallAsync(
                "read the content of the networks",
                (networks, _) => FollowAsync(networks, connection),
                Timeout.InfiniteTimeSpan
            );
        }
    }

    private static async Task FollowAsync(INodeNetworks networks, SessionConnection connection)
    {
        try
        {
            await networks.FollowAsync(connection.Invoker, connection.SessionId, connection.Closed);
        }
        catch (Exception) when (connection.Closed.IsCancellationRequested)
        {
            // The session has ended, so the calls in progress have failed.
        }
    }

    // Returns the error text, or an empty string for success.
    private Task<string> CallAsync(string what, Func<INodeNetworks, CancellationToken, Task> call, TimeSpan timeout) =>
        _networks?.CallAsync(what, call, timeout) ?? Task.FromResult("");

    [LoggerMessage(
        EventId = 118,
        EventName = "NetworksFailed",
        Level = LogLevel.Warning,
        Message = "The networks of this node could not {What}: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, string what, string reason);
}
