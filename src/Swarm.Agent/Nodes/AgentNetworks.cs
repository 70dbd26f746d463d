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
/// Connects the node's networking to the managers, logging failures and limiting waits so that the agent keeps running. Runs only in the
/// agent's mailbox. Networking code may block, so it runs in a separate mailbox.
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

    /// <summary>Initializes a new instance.</summary>
    /// <param name="options">The agent options. If no networks are configured, all methods do nothing.</param>
    /// <param name="mailbox">The agent's mailbox.</param>
    /// <param name="networksMailbox">The mailbox that runs networking code.</param>
    /// <param name="logger">The logger.</param>
    internal AgentNetworks(SwarmAgentOptions options, Mailbox mailbox, Mailbox networksMailbox, ILogger logger)
    {
        _networks = options.Networks is { } networks
            ? new(networks, networksMailbox, mailbox.Time, (what, reason) => LogFailed(logger, what, reason))
            : null;
        _timeout = SwarmAgentOptions.RpcTimeout;
        _mailbox = mailbox;
        _description = new LatestValue<NodeDescription>(ReadDescriptionAsync);
    }

    /// <summary>Called after stale network attachments have been cleaned up.</summary>
    internal Action OnReconciled { get; init; } = static () => { };

    /// <summary>
    /// Gets whether tasks can join networks. They cannot during cleanup of stale attachments, which could remove new ones too.
    /// </summary>
    internal bool IsReady => _reconciling == 0;

    /// <summary>Gets the error from describing the networks, or an empty string on success. Can be read from any thread.</summary>
    internal string Problem { get; private set; } = "";

    /// <summary>Gets the networking part of the node description. Errors are reported in <see cref="Problem"/>.</summary>
    /// <param name="limit">Cancels the wait, in which case the previous description is returned.</param>
    /// <returns>The description, or null if none is available yet. It is empty if the agent has no networks.</returns>
    internal Task<NodeDescription?> DescribeAsync(CancellationToken limit) =>
        _networks is null ? Task.FromResult<NodeDescription?>(new NodeDescription()) : _description.GetAsync(limit);

    /// <summary>Removes the network attachments of unknown tasks.</summary>
    /// <param name="knownTaskIds">The IDs of the agent's tasks, or null if they are not known yet.</param>
    /// <param name="stopping">A token that is canceled when the agent stops.</param>
    /// <returns>
    /// A task that completes when cleanup finishes or <see cref="SwarmAgentOptions.RpcTimeout"/> elapses. <see cref="IsReady"/> remains
    /// false until cleanup finishes.
    /// </returns>
    internal Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken stopping) =>
        BoundedWait.ForAllAsync([RemoveUnknownAsync(knownTaskIds, stopping)], _timeout, _mailbox.Time);

    internal void NodeChanged(Node node) => Change("apply the node's settings", (networks, token) => networks.ConfigureAsync(node, token));

    internal void KeysChanged(IReadOnlyList<EncryptionKey> keys) =>
        Change("apply the network keys", (networks, token) => networks.SetKeysAsync(keys, token));

    internal void ManagersChanged(IReadOnlyList<WeightedPeer> managers) =>
        Change("apply the manager list", (networks, token) =>
            networks.SetManagersAsync(
                [.. managers.Where(static m => m.Peer is { Addr.Length: > 0 }).Select(static m => m.Peer.Addr)],
                token
            )
        );

    /// <summary>Waits for pending network changes to be processed.</summary>
    /// <returns>A task that completes within <see cref="SwarmAgentOptions.RpcTimeout"/> of the last change.</returns>
    internal Task WhenConfiguredAsync() => _configured;

    /// <summary>Streams network state for the lifetime of the session. Errors do not close the session.</summary>
    internal void Follow(SessionConnection connection)
    {
        // Defer to a later mailbox turn so that the node settings just received are queued first.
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
        Problem = problem.Length == 0 ? "" : $"the node's networking is not working: {problem}";
        return _last;
    }

    private async Task RemoveUnknownAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken stopping)
    {
        _reconciling++;
        await CallAsync(
            "remove the network attachments of old tasks",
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
            _configured = BoundedWait.ForAllAsync([_networks.Changes], _timeout, _mailbox.Time);
        }
    }

    private async Task FollowWhenConfiguredAsync(SessionConnection connection)
    {
        await _networks!.Changes;
        if (!connection.Closed.IsCancellationRequested)
        {
            await CallAsync("watch for network updates", (networks, _) => FollowAsync(networks, connection), Timeout.InfiniteTimeSpan);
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
            // In-flight calls are expected to fail when the session closes.
        }
    }

    // Returns the error message, or an empty string on success.
    private Task<string> CallAsync(string what, Func<INodeNetworks, CancellationToken, Task> call, TimeSpan timeout) =>
        _networks?.CallAsync(what, call, timeout) ?? Task.FromResult("");

    [LoggerMessage(
        EventId = 118,
        EventName = "NetworksFailed",
        Level = LogLevel.Warning,
        Message = "Node networking could not {What}: {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, string what, string reason);
}
