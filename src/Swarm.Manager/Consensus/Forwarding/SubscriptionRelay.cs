// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Keeps the stream of log subscriptions of one node open while the leader changes. Agents end their session when this stream ends, also the
/// agents of SwarmKit.
/// </summary>
internal sealed class SubscriptionRelay(LeaderForwarding owner, IServerStreamWriter<SubscriptionMessage> node, ServerCallContext context)
    : IServerStreamWriter<SubscriptionMessage>
{
    // A new leader ends this wait. It is long, because thousands of streams can wait.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly SortedSet<string> _open = new(StringComparer.Ordinal);

    public WriteOptions? WriteOptions
    {
        get => node.WriteOptions;
        set => node.WriteOptions = value;
    }

    /// <summary>Forwards the stream to each leader, until the node or a leader ends it.</summary>
    /// <param name="forward">Forwards the stream to the current leader, and writes its messages to the given stream.</param>
    public async Task RunAsync(Func<IServerStreamWriter<SubscriptionMessage>, Task> forward)
    {
        while (true)
        {
            CancellationToken newLeader = owner.Current?.StreamsEnd ?? CancellationToken.None;
            try
            {
                await forward(this);
                return;
            }
            catch (Exception e)
                when (IsLossOfLeader(e) && owner.ServesSessionOf(context) && !context.CancellationToken.IsCancellationRequested)
            {
                // The readers of these subscriptions were connected to the former leader.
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

    private static bool IsLossOfLeader(Exception error) =>
        error is SwarmException { Code: SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader }
        || (error is RpcException rpc && RpcErrors.ToSwarmException(rpc).Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader);
}
