// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// Runs a periodic check on the other managers, pausing while this manager is the leader and sole member. This type is thread-safe.
/// </summary>
/// <param name="consensus">The Raft node and its members.</param>
/// <param name="mailbox">The mailbox that runs the check and provides the clock.</param>
/// <param name="check">The check to run. It runs one last time when the timer pauses.</param>
internal sealed class GroupTimer(ManagerConsensus consensus, Mailbox mailbox, Action check) : IDisposable
{
    private ITimer? _timer;
    private bool _isPaused;
    private volatile bool _isDisposed;

    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    public void Start()
    {
        _timer = mailbox.Time.CreateTimer(_ => mailbox.Post(OnTimer), null, Interval, Interval);
        consensus.Members.Changed += OnChanged;
        consensus.Proposer.LeaderHasChanged += OnChanged;
    }

    public void Dispose()
    {
        _isDisposed = true;
        consensus.Members.Changed -= OnChanged;
        consensus.Proposer.LeaderHasChanged -= OnChanged;
        _timer?.Dispose();
    }

    private void OnChanged(object? sender, EventArgs e) => mailbox.Post(Continue);

    private void Continue()
    {
        if (_isPaused && !_isDisposed)
        {
            _isPaused = false;
            _timer!.Change(Interval, Interval);
        }
    }

    private void OnTimer()
    {
        if (consensus.Node.Leader == consensus.RaftId && consensus.Members.All.Count == 1 && !_isDisposed)
        {
            _isPaused = true;
            _timer!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        check();
    }
}
