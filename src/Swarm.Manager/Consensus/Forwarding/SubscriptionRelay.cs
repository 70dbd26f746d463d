// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Keeps a node's log subscription stream open across leader changes, because agents (including SwarmKit's) drop their session when the
/// stream closes.
/// </summary>
internal sealed class SubscriptionRelay(LeaderForwarding owner, IServerStreamWriter<SubscriptionMessage> node, ServerCallContext context)
    : IServerStreamWriter<SubscriptionMessage>
{
    // The delay is long because thousands of streams may be waiting. A new leader cuts it short.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly SortedSet<string> _open = new(StringComparer.Ordinal);

    public WriteOptions? WriteOptions
    {
        get => node.WriteOptions;
        set => node.WriteOptions = value;
    }

    /// <summary>Forwards the stream to each successive leader until either side closes it.</summary>
    /// <param name="forward">Forwards the stream to the current leader, and writes its messages to the given stream.</param>
    public async Task RunAsync(Func<IServerStreamWriter<SubscriptionMessage>, Task> forward)
    {
        while (true)
        {
            CancellationToken newLeader = owner.Current?.StreamsCanceled ?? CancellationToken.None;
            try
            {
                await forward(this);
                return;
            }
            catch (Exception e)
                when (IsLeaderLoss(e) && owner.ServesSessionOf(context) && !context.CancellationToken.IsCancellationRequested)
            {
                // Close these subscriptions, since their readers were connected to the former leader.
                foreach (string id in _open.ToArray())
                {
                    await WriteAsync(new SubscriptionMessage { Id = id, Close = true });
                }
            }

            using var end = CancellationTokenSource.CreateLinkedTokenSource(newLeader, context.CancellationToken);
            await owner.PauseAsync(RetryDelay, end.Token);
            context.CancellationToken.ThrowIfCancellationRequested();
        }
    }

    public Task WriteAsync(SubscriptionMessage message)
    {
        _ = message.Close ? _open.Remove(message.Id) : _open.Add(message.Id);
        return node.WriteAsync(message);
    }

    private static bool IsLeaderLoss(Exception error) =>
        (error is SwarmException failure && failure.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader)
        || (error is RpcException rpc && RpcErrors.ToSwarmException(rpc).Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader);
}
