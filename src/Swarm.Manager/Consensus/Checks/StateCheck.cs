// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Checks every minute that this manager is applying the log, and every ten minutes that its state matches the other managers', much like
/// etcd's corruption check. Does nothing if there is only one manager. Thread-safe.
/// </summary>
/// <param name="consensus">The Raft node and its members.</param>
/// <param name="findState">
/// Waits for the store to apply an entry and returns the resulting state, or null if it is no longer available.
/// </param>
/// <param name="mailbox">The mailbox to run on, which also provides the clock.</param>
/// <param name="logger">Logs each new problem.</param>
internal sealed class StateCheck(
    ManagerConsensus consensus,
    StoreWriter writer,
    Func<ulong, CancellationToken, Task<StoreView?>> findState,
    Mailbox mailbox,
    ILogger logger
) : StateHashes.StateHashesBase, IAsyncDisposable
{
    private const int ChecksPerComparison = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private GroupTimer? _timer;
    private Task _checking = Task.CompletedTask;
    private int _checksUntilComparison;
    private ulong? _indexAtFailedRead;
    private volatile Stall? _stall;
    private volatile string _difference = "";

    /// <summary>Gets why this manager's state can't be trusted and how to fix it, or an empty string if healthy.</summary>
    public string Problem => _stall is { } standstill && writer.Committed.Index == standstill.Index ? standstill.Problem : _difference;

    public void Start()
    {
        _timer = new GroupTimer(consensus, mailbox, Check) { Interval = Interval };
        _timer.Start();
    }

    public override Task<StateHashResponse> Get(StateHashRequest request, ServerCallContext context) =>
        mailbox.RunAsync(async () =>
        {
            StoreView state = await findState(request.Index, context.CancellationToken)
                ?? throw new RpcException(
                    new Status(StatusCode.OutOfRange, $"this manager no longer has the state at entry {request.Index}")
                );
            return new StateHashResponse { Hash = StateHash.Of(state) };
        });

    public async ValueTask DisposeAsync()
    {
        _timer?.Dispose();
        await mailbox.RunAsync(async () =>
        {
            _stopping.Cancel();
            await _checking;
        });
        _stopping.Dispose();
    }

    private void Check()
    {
        if (_checking.IsCompleted && !_stopping.IsCancellationRequested)
        {
            _checking = CheckAsync();
            mailbox.Observe(_checking);
        }
    }

    private async Task CheckAsync()
    {
        if (consensus.Members.All.Count < 2 || consensus.Node.Leader == 0)
        {
            _indexAtFailedRead = null;
            _stall = null;
            return;
        }

        try
        {
            StoreView state = await consensus.Proposer.ReadAsync(_stopping.Token);
            _indexAtFailedRead = null;
            _stall = null;
            if (--_checksUntilComparison <= 0)
            {
                await CompareAsync(state);
            }
        }
        catch (SwarmException)
        {
            OnReadFailed();
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The manager is stopping.
        }
    }

    // Require two failures at the same index. One read can fail during an election, and a manager that is catching up is merely slow.
    private void OnReadFailed()
    {
        ulong index = writer.Committed.Index;
        if (_indexAtFailedRead == index && _stall?.Index != index && !_stopping.IsCancellationRequested)
        {
            string problem =
                $"this manager has a leader but has stopped following the log: it has applied nothing after entry {index} for a minute. "
                + "Check its disk and whether its messages reach the leader";
            _stall = new Stall(index, problem);
            ConsensusLog.StateNotTrusted(logger, problem);
        }

        _indexAtFailedRead = index;
    }

    private async Task CompareAsync(StoreView state)
    {
        // Call the other managers first, because they retain this state only briefly.
        RaftMember[] others = [.. consensus.Members.All.Where(m => m.RaftId != consensus.RaftId)];
        Task<ByteString?>[] calls = [.. others.Select(member => GetHashAsync(member, state.Index))];
        ByteString own = StateHash.Of(state);
        int equal = 0;
        var different = new List<string>();
        foreach ((RaftMember member, Task<ByteString?> call) in others.Zip(calls))
        {
            ByteString? hash = await call;
            if (hash == own)
            {
                equal++;
            }
            else if (hash is not null)
            {
                different.Add(state.Get<Api.Objects.Node>(member.NodeId)?.Description?.Hostname ?? member.NodeId);
            }
        }

        // The leader may be the corrupt one, so the majority decides (etcd#14828). In a tie, both sides report the mismatch.
        if (different.Count > equal)
        {
            ReportDifference(state.Index, different);
        }
        else if (equal > 0)
        {
            _difference = "";
            _checksUntilComparison = ChecksPerComparison;
        }
    }

    private void ReportDifference(ulong index, List<string> different)
    {
        if (_difference.Length == 0)
        {
            string nodeId = consensus.Members.Find(consensus.RaftId)?.NodeId ?? "";
            _difference =
                $"this manager's state differs from that of {string.Join(", ", different)} after entry {index}. "
                + "Make a backup and check this machine's memory. "
                + $"If the other managers are healthy, run 'swarmctl node demote {nodeId}' "
                + "(in C#: Nodes.UpdateAsync), then promote this node again";
            ConsensusLog.StateNotTrusted(logger, _difference);
        }
    }

    private async Task<ByteString?> GetHashAsync(RaftMember member, ulong index)
    {
        if (consensus.Members.Find(member.RaftId) is not { Kind: RaftPeerKind.Native } peer)
        {
            return null;
        }

        try
        {
            await using IRpcConnection connection = consensus.Connector.Connect(peer.Address, member.NodeId);
            StateHashResponse response = await new StateHashes.StateHashesClient(connection.Invoker).GetAsync(
                new StateHashRequest { Index = index },
                deadline: mailbox.Time.GetUtcNow().UtcDateTime + CallTimeout,
                cancellationToken: _stopping.Token
            );
            return response.Hash;
        }
        catch (Exception e) when (e is RpcException or SwarmException)
        {
            // An unknown hash doesn't count as a match. If no manager responds, the next check tries again.
            return null;
        }
    }

    private sealed record Stall(ulong Index, string Problem);
}
