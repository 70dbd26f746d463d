// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Searches for other managers while this manager has no leader. A leader does the same while it receives nothing from a member. The search
/// calls all known addresses. Each manager that responds stores the address of this manager, and returns the addresses that it knows. It
/// also reports whether this manager still belongs to the Raft group. Runs in its mailbox.
/// </summary>
/// <param name="consensus">The Raft node and its members.</param>
/// <param name="address">The address at which other managers reach this manager, as HOST:PORT.</param>
/// <param name="mailbox">Runs the work. Also provides the clock.</param>
/// <param name="logger">Receives a message for each manager that was found at a new address.</param>
internal sealed class ManagerSearch(ManagerConsensus consensus, string address, Mailbox mailbox, ILogger logger) : IAsyncDisposable
{
    /// <summary>The maximum number of addresses to call in one round.</summary>
    public const int MaxAddresses = 64;

    // A normal election takes less time than this.
    private const int ElectionTimeouts = 2;

    // A member can be off for days. The cluster works without it.
    private static readonly TimeSpan MemberSearchInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinLeaderSearchInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxLeaderSearchInterval = TimeSpan.FromSeconds(5);
    private readonly CancellationTokenSource _stopping = new();
    private readonly MonotonicClock _clock = new(mailbox.Time);
    private string[] _received = [];
    private GroupTimer? _timer;
    private DateTimeOffset? _missingSince;
    private DateTimeOffset _nextSearch = DateTimeOffset.MinValue;
    private ExponentialBackoff? _leaderSearch;
    private Task _searching = Task.CompletedTask;

    /// <summary>Gets the function that checks whether the node of this manager must become a worker.</summary>
    public Func<bool> IsDemoted { get; init; } = static () => false;

    /// <summary>Starts to check whether the managers reach each other.</summary>
    public void Start()
    {
        _timer = new GroupTimer(consensus, mailbox, Check);
        _timer.Start();
    }

    public async ValueTask DisposeAsync()
    {
        _timer?.Dispose();
        await mailbox.RunAsync(async () =>
        {
            _stopping.Cancel();
            await _searching;
        });
        _stopping.Dispose();
    }

    private void Check()
    {
        if (_searching.IsCompleted && !_stopping.IsCancellationRequested)
        {
            _searching = CheckAsync();
        }
    }

    private async Task CheckAsync()
    {
        bool hasLeader = consensus.Node.Leader != 0;

        // The leader sends nothing to a member that it has removed. Until this manager learns of that, its sessions get no changes.
        if (hasLeader && consensus.Node.Leader != consensus.RaftId && IsDemoted())
        {
            await SearchAsync();
            return;
        }

        if (hasLeader && !await HasLostMemberAsync())
        {
            _missingSince = null;
            _leaderSearch = null;
            _received = [];
            return;
        }

        DateTimeOffset now = _clock.Now;
        DateTimeOffset since = _missingSince ??= now;
        if (
            now - since >= ElectionTimeouts * consensus.Node.ElectionTimeout
            && (now >= _nextSearch || (!hasLeader && _leaderSearch is null))
        )
        {
            if (!hasLeader)
            {
                _leaderSearch ??= new ExponentialBackoff(mailbox.Time, MinLeaderSearchInterval, MaxLeaderSearchInterval);
            }

            _nextSearch = now + (hasLeader ? MemberSearchInterval : _leaderSearch!.Next());
            await SearchAsync();
        }
    }

    // After a new address of this leader, a member can receive its messages, but sends the responses to the old address.
    private async Task<bool> HasLostMemberAsync()
    {
        try
        {
            return consensus.Node.Leader == consensus.RaftId
                && (await consensus.Node.GetStatusAsync()).Members.Any(m => m.Id != consensus.RaftId && !m.RecentActive);
        }
        catch (RaftException)
        {
            // The Raft node has stopped.
            return false;
        }
    }

    private async Task SearchAsync()
    {
        try
        {
            IReadOnlyList<string> known = await consensus.FindManagers(_stopping.Token);
            IEnumerable<string> members = consensus
                .Members.All.Where(m => m.RaftId != consensus.RaftId)
                .Select(m => consensus.Members.Find(m.RaftId)?.Address ?? "");

            // Start all calls before the first result. An unreachable address must not delay the others.
            Task<IReadOnlyList<string>>[] calls =
            [
                .. members
                    .Concat(_received)
                    .Concat(known)
                    .Where(a => a.Length > 0 && a != address)
                    .Distinct(StringComparer.Ordinal)
                    .Take(MaxAddresses)
                    .Select(ExchangeAsync),
            ];
            var received = new SortedSet<string>(StringComparer.Ordinal);
            foreach (Task<IReadOnlyList<string>> call in calls)
            {
                received.UnionWith(await call);
            }

            _received = [.. received.Take(MaxAddresses)];
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The manager is stopping.
        }
        catch (Exception e)
        {
            // The application can replace FindManagers, so any error is possible. The next round tries again.
            ConsensusLog.ManagersNotFound(logger, e.Message);
        }
    }

    // Returns the addresses that the manager at this address knows. Empty if no manager responds there.
    private async Task<IReadOnlyList<string>> ExchangeAsync(string at)
    {
        try
        {
            await using IRpcConnection connection = consensus.Connector.Connect(at, SwarmRoleNames.Manager);
            DateTime deadline = mailbox.Time.GetUtcNow().UtcDateTime + ManagerProbe.Timeout;
            var options = new CallOptions(deadline: deadline, cancellationToken: _stopping.Token);
            ExchangeResponse response = await new ManagerLocator.ManagerLocatorClient(connection.Invoker).ExchangeAsync(
                new ExchangeRequest { RaftId = consensus.RaftId, Addr = address },
                options
            );
            OnResponse(response);
            return [.. response.Managers];
        }
        catch (RpcException e)
        {
            if (
                RpcErrors.IsNodeRemovedError(RpcErrors.ToErrorCode(e.StatusCode), e.Status.Detail)
                && consensus.Members.All.FirstOrDefault(m => consensus.Members.Find(m.RaftId)?.Address == at) is { } member
            )
            {
                consensus.Members.ReportRemoved(member.RaftId, withNode: true);
            }
        }
        catch (SwarmException)
        {
            // The address is not valid.
        }

        return [];
    }

    private void OnResponse(ExchangeResponse response)
    {
        RaftMemberTable members = consensus.Members;

        // All managers that this manager knows can have been replaced. So this report also counts from an unknown manager.
        if (response.RemovedByQuorum)
        {
            members.ReportRemovedByQuorum();
            return;
        }

        if (response.RaftId == consensus.RaftId || members.Find(response.RaftId) is not { } peer)
        {
            return;
        }

        if (response.Addr.Length > 0 && response.Addr != peer.Address)
        {
            ConsensusLog.ManagerFound(logger, peer.NodeId, response.Addr);
            members.ReportAddress(response.RaftId, response.Addr);
        }

        if (response.Removed)
        {
            members.ReportRemoved(response.RaftId, withNode: false);
        }
        else
        {
            members.ReportMember(response.RaftId);
        }
    }
}
