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
/// Searches for other managers while there is no leader or, on the leader, while a member is unresponsive. Every known address is tried.
/// Each manager that responds records this manager's address, returns the addresses it knows, and reports whether this manager is still a
/// member. All work runs in the mailbox.
/// </summary>
/// <param name="consensus">The Raft node and its members.</param>
/// <param name="address">This manager's advertised address, as HOST:PORT.</param>
/// <param name="mailbox">The mailbox that runs the search and provides the clock.</param>
/// <param name="logger">Logs each manager found at a new address.</param>
internal sealed class ManagerSearch(ManagerConsensus consensus, string address, Mailbox mailbox, ILogger logger) : IAsyncDisposable
{
    /// <summary>The maximum number of addresses to call in one round.</summary>
    public const int MaxAddresses = 64;

    // A normal election takes less time than this.
    private const int ElectionTimeouts = 2;

    // Search infrequently: a member may be offline for days, and the cluster works without it.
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

    /// <summary>Gets a callback that returns whether this node is being demoted to worker.</summary>
    public Func<bool> IsDemoted { get; init; } = static () => false;

    /// <summary>Starts monitoring connectivity between the managers.</summary>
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

        // The leader sends nothing to a removed member, so ask. Until this manager learns of its removal, its sessions receive no updates.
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

    // If the leader's address has changed, a member may still receive its messages but reply to the old address.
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

            // Call all addresses concurrently so that an unreachable one does not delay the rest.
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
            // FindManagers can be application code and may throw anything. Retry in the next round.
            ConsensusLog.ManagersNotFound(logger, e.Message);
        }
    }

    // Returns the addresses known to the remote manager, or an empty list if it does not respond.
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

        // Accept this even from an unknown manager, since all the known ones may have been replaced.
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
