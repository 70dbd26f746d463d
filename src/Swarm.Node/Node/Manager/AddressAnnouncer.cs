// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Tells the leader when a manager starts with a new address, so that it is recorded in the cluster state. Use only on the node's mailbox.
/// </summary>
/// <param name="context">The node context.</param>
/// <param name="address">The addresses of this manager.</param>
/// <param name="manager">The local manager.</param>
/// <param name="consensus">The manager's replicated log, which holds the recorded address.</param>
internal sealed class AddressAnnouncer(NodeContext context, ManagerAddress address, SwarmManager manager, ManagerConsensus consensus)
    : IAsyncDisposable
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);
    private readonly CancellationTokenSource _stopping = new();
    private readonly string _address = address.Advertised;
    private Task _work = Task.CompletedTask;

    private bool IsOutdated => consensus.Members.All.FirstOrDefault(m => m.RaftId == consensus.RaftId) is { } self && self.Addr != _address;

    /// <summary>Announces the address if it differs from the one in the log. Call after every membership change.</summary>
    public void Check()
    {
        if (_work.IsCompleted && !_stopping.IsCancellationRequested && IsOutdated)
        {
            _work = AnnounceAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _stopping.Cancel();
        await _work;
        _stopping.Dispose();
    }

    private async Task AnnounceAsync()
    {
        string last = "";
        var delay = new ExponentialBackoff(context.Time, FirstRetryDelay, MaxRetryDelay);
        for (int next = 0; ; next++)
        {
            try
            {
                // Delay the first attempt too, because the log is still being replayed and may already contain the new address.
                await Task.Delay(delay.Next(), context.Time, _stopping.Token);
                if (!IsOutdated)
                {
                    return;
                }

                await AnnounceAsync(next);
                HostingLog.AddressAnnounced(context.Logger, _address);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (SwarmException e)
            {
                if (e.Message != last)
                {
                    HostingLog.AddressNotAnnounced(context.Logger, _address, e.Message);
                }

                last = e.Message;
            }
        }
    }

    private async Task AnnounceAsync(int turn)
    {
        string[] others = [.. consensus.Members.All.Where(m => m.RaftId != consensus.RaftId).Select(consensus.Members.GetAddress)];
        if (manager.Writer.IsLeading || others.Length == 0)
        {
            await manager.AddMemberAsync(context.Current.NodeId, _address);
            return;
        }

        // Call another manager directly. This manager may not know the leader until the leader knows its new address.
        await using IRpcConnection connection = context.CreateConnector().Connect(others[turn % others.Length], SwarmRoleNames.Manager);
        try
        {
            DateTime deadline = context.Time.GetUtcNow().UtcDateTime + ManagerLogStore.JoinCallTimeout;
            await new RaftMembership.RaftMembershipClient(connection.Invoker).JoinAsync(
                new JoinRequest { Addr = _address },
                new CallOptions(deadline: deadline, cancellationToken: _stopping.Token)
            );
        }
        catch (RpcException e)
        {
            _stopping.Token.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }
}
